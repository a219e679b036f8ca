package setup

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/storage/quota"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func describe(t *testing.T, text string) (*description, error) {
	return readDescription(testutil.TempFile(t, text))
}

// marked is the end of the line that an error must name.
const marked = " #!"

// badDescriptions have one error each.
var badDescriptions = []struct{ text, want string }{
	{common + "shards = [[db1]] #!", "expected value"},
	{common + "shards = [[“db1”]] #!", "straight quotation marks"},
	{common + "shards =\u00a0[['db1']] #!", "non-breaking"},
	{"```toml #!\n" + single + "```", "Markdown"},
	{single + "admin = 'again' #!", "already"},
	{single + "Memory = '1G' #!", `unknown key "Memory"`},
	{single + "[app] #!\nshop = {}", `unknown key "app"`},
	{single + "x = [[[[[[[[[[1]]]]]]]]]] #!", "levels of nesting"},
	{common + "shards = ['db1', 'db2', 'db3'] #!", "list of lists"},
	{common + "shards = [] #!", "list of lists"},
	{common + "shards = [['db1', 'db2']] #!", "shard 0 has 2 machines"},
	{common + "shards = [[], ['a', 'b', 'c']] #!", "shard 0 has 0 machines"},
	{common + "shards = [\n['a', 'b', 'c'],\n['d'], #!\n]", "shard 1 has 1 machine"},
	{common + "shards = [['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j']] #!", "needs 3 to 9"},
	{common + "shards = [['a', 'b', 'c']" + strings.Repeat(", []", 64) + "] #!", "number of a shard"},
	{common + "shards = [" + shardsOfThree(22) + "] #!", "at most 64 nodes"},
	{common + "shards = [\n['a', 'b', 'c'],\n['d', 'A.', 'e'], #!\n]", "a is already listed on line 4"},
	{common + "shards = [[\n'a', # not 'b c'\n# nor \"b c\"\n'b c', #!\n'd']]", "not a host name"},
	{common + "shards = [[1]] #!", "not a machine's name in quotes"},
	{"shards = [['a']]\nadmin = 'a'\nmemory = 4 #!", "with a unit"},
	{"shards = [['a']]\nadmin = 'a'\nmemory = '4' #!", "with a unit"},
	{"shards = [['a']]\nadmin = 'a'\nmemory = '1,5G' #!", "with a unit"},
	{"shards = [['a']]\nadmin = 'a'\nmemory = '0G' #!", "memory must be"},
	{"shards = [['a']]\nadmin = 'a'\nmemory = '4M' #!", "below the minimum"},
	{"shards = [['a']]\nmemory = '1G'\nadmin = ['a'] #!", "must be a string"},
	{single + "archive = '/srv/archive' #!", "must be s3://"},
	{single + "archive = 's3://key:secret@bucket/x' #!", "without credentials"},
	{single + `archive = "s3://bucket/a\nB=c" #!`, "printable"},
	{single + "apps = 1 #!", "must be a table"},
	{single + "[[apps]] #!\nname = 'shop'", "must be a table"},
	{single + shop + "archive = 's3://bucket' #!", "move it above the first table"},
	{single + shop + "blog = 'web' #!", "must be a table"},
	{single + shop + "Shop = {} #!", "already a user shop"},
	{single + shop + "backup = {} #!", "already a user backup"},
	{single + shop + "'../ca' = {} #!", "invalid application name"},
	{single + shop + `"a\nbind :1" = {} #!`, "invalid application name"},
	{single + shop + "blog = {machines = ['app']} #!", "shop already uses port 11212 on app"},
	{single + shop + "blog = {machines = ['db1'], port = 11211} #!", "itself uses port 11211"},
	{single + shop + "blog = {machines = ['ops'], port = 6165} #!", "itself uses port 6165"},
	{single + shop + "blog = {quota = '1M'} #!", "needs a prefix"},
	{single + shop + "blog = {prefix = 'shop:', quota = '1M'} #!", "line 5"},
	{single + shop + "blog = {prefix = 'blog:', quota = '1G'} #!", "two thirds of memory"},
	{single + shop + "blog.port = 80 #!", "from 1024 to 65535"},
	{single + shop + "blog.listen = '0.0.0.0:11213' #!", "without a port"},
	{single + shop + "blog.listen = 'localhost' #!", "must be an IP address"},
	{single + shop + "blog.listen = '172.17.0.0/16' #!", "must be an IP address"},
	{single + shop + "blog.listen = '224.0.0.1' #!", "must be an IP address"},
	{single + shop + "blog.group = 'weensydb-services' #!", "is reserved"},
	{single + shop + "blog.group = 'all' #!", "is reserved"},
	{single + shop + "blog.group = 'a b' #!", "invalid group"},
	{single + shop + "blog.group = '--root' #!", "invalid group"},
	{single + shop + "blog.group = true #!", "must be a string"},
	{single + shop + "blog.password = 'hush' #!", "must be true or false"},
	{single + shop + "blog.machines = [" + manyMachines(25000) + "] #!", "at most 10000 machines"},
	{common + "shards = [[" + manyMachines(25000) + "]] #!", "at most 10000 machines"},
	{single + shop + "a.machines = [" + manyMachines(9998) + "]\nb = {machines = ['x-'], port = 2000} #!", "at most 10000"},
	{single + shop + "blog.listen = '' #!", "must be an IP address"},
	{single + shop + `blog.listen = "fe80::1%a\"\nuser = \"admin" #!`, "must be an IP address"},
	{single + shop + "blog.listen = ['::1'] #!", "must be a string"},
	{single + shop + "blog = {machines = ['app'], listen = '::1'} #!", "shop already uses port 11212 on app"},
	{single + "[apps.blog]\nport = '11212' #!\nprefix = 'a'", "without quotes"},
	{single + "[apps.blog]\nport = 11212\nmachine = 'a' #!", `unknown key "machine"`},
	{single + "[apps.blog]\nport = 11212\nmachines = 'a' #!", "must be a list"},
	{single + "[apps.blog]\nmachines = [\n'a',\n'a', #!\n]", "already listed on line 6"},
	{single + "[apps.blog]\nport = 11212\nrights = 'all' #!", "right"},
	{single + "[apps.blog]\nrights = 'admin'\nprefix = 'a' #!", "cannot be limited to a prefix"},
	{single + "[apps.blog]\nprefix = 'a *' #!", "invalid prefix"},
	{single + "[apps.blog]\n" + `prefix = "a\nevil - admin *" #!`, "invalid prefix"},
	{single + "[quotas]\na = '1M'\nb = 1 #!", "with a unit"},
	{oneShard + "[settings]\nthreads = 2\nbootstrap = 3 #!", "cannot be set"},
	{oneShard + "[settings]\nthreads = 2\nthread = 2 #!\nevict = 'any'", "unknown setting"},
	{oneShard + "[settings]\nthreads = 2\nevict = 'lru' #!", "must be none, expiring or any"},
	{oneShard + "[settings]\nthreads = 2\ndurability = 'none' #!", "must be always"},
	{oneShard + "[settings]\nelection-timeout = '100ms'\nlease-reads = true #!\nthreads = 2", "between 500ms and 3s"},
	{oneShard + "[settings]\nmax-item-size = '500M' #!", "one eighth"},
	{oneShard + "[settings]\nthreads = 2.5 #!", "not a string, an integer"},
	{oneShard + "[settings]\nlog.format = 'json' #!", "not a table"},
	{oneShard + "[settings]\ndir = '/var/lib/weensydb/../x' #!", "must be within"},
	{oneShard + "[settings]\n" + `"x\nbootstrap" = 3 #!`, "unknown setting"},
	{single + "[settings]\nlease-reads = true #!", "needs --cluster"},
}

func manyMachines(count int) string {
	var names []string
	for i := range count {
		names = append(names, fmt.Sprintf("'m%d'", i))
	}
	return strings.Join(names, ",")
}

func shardsOfThree(count int) (text string) {
	for i := range count {
		text += fmt.Sprintf("['a%d', 'b%[1]d', 'c%[1]d'],", i)
	}
	return text
}

func TestErrorsNameTheLine(t *testing.T) {
	for _, c := range badDescriptions {
		before, _, _ := strings.Cut(c.text, marked)
		place := fmt.Sprintf(": line %d: ", 1+strings.Count(before, "\n"))
		for _, lineEnd := range []string{"\n", "\r\n"} {
			_, err := describe(t, strings.ReplaceAll(c.text, "\n", lineEnd))
			first, _, _ := strings.Cut(fmt.Sprint(err), "\n")
			if exit.Code(err) != exit.CodeUsage || !strings.Contains(first, place) || !strings.Contains(first, c.want) {
				t.Errorf("%s\ngives %v\nwant%s%s", c.text, err, place, c.want)
			}
		}
	}
}

func TestErrorsAreReportedTogether(t *testing.T) {
	_, err := describe(t, "")
	wantError(t, err, "shards is missing", "memory is missing", "admin is missing")

	var settings strings.Builder
	for i := range maxEntries - 10 {
		fmt.Fprintf(&settings, "x%d = 1\n", i)
	}
	_, err = describe(t, single+"y = 1\n[settings]\n"+settings.String())
	wantError(t, err, `line 4: unknown key "y"`, "line 6: settings: x0: unknown setting")
	wantEqual(t, "errors", len(exit.JoinMistakes(nil, err)), exit.MaxTold)

	_, err = describe(t, single+strings.Repeat("#", maxDescription))
	wantError(t, err, "256KiB")
}

// A machine's name appears without quotes in a file name, in a shell's loop and in the proxy's configuration.
func TestHostileMachineNames(t *testing.T) {
	for _, name := range []string{
		"", ".", "..", "../a", "a/b", `a\b`, "-oProxyCommand", "a b", "a\nb", "a;b", "$(a)", "`a`", "a,b", "a#b", "*",
		"root@a", "a:6164", "[::1]", "fe80::1%a b", "0.0.0.0", "10.0.0.256", "ｏｐｓ", "{{.}}",
		strings.Repeat("a.", 120),
	} {
		for _, old := range []string{`"db1"`, `"ops"`, `"app"`} {
			_, err := describe(t, replaced(t, single+shop, old, fmt.Sprintf("%q", name)))
			wantError(t, err, "is not a host name")
		}
	}
}

func TestDescriptionAsPeopleSaveIt(t *testing.T) {
	const plain = oneShard + inS3 + shop
	want, err := describe(t, plain)
	must(t, err)
	variants := map[string]string{
		"CRLF":             strings.ReplaceAll(plain, "\n", "\r\n"),
		"CR":               strings.ReplaceAll(plain, "\n", "\r"),
		"no last line end": strings.TrimSpace(plain),
		"indented":         strings.ReplaceAll("\n"+plain, "\n", " \t\n\n\t "),
		"comments":         strings.ReplaceAll("\n"+plain, "\n", " # größer, \"db9\"\n"),
		"single quotes":    strings.ReplaceAll(plain, `"`, "'"),
		"no spaces":        strings.ReplaceAll(plain, " ", ""),
		"names from DNS":   strings.NewReplacer("db1", "DB1.", "ops", " Ops ", "s3:", " s3:").Replace(plain),
		"loopback":         replaced(t, plain, "}", `, listen = " 127.0.0.1 "}`),
		"long list":        strings.NewReplacer(`"db2", `, "\n\"db2\",\n", `"db3"]`, "\"db3\",\n],\n").Replace(plain),
		"other units":      replaced(t, plain, `"1G"`, `"1024 mb"`),
		"sections":         oneShard + inS3 + "[apps.shop]\nmachines = ['app']\nquota = '1GiB'\nprefix = 'shop:'\n",
		"defaults":         replaced(t, plain, "}", `, port = 11212, rights = "read,write"}`) + "[quotas]\n[settings]",
	}
	for name, encode := range clitest.Encodings {
		variants[name] = encode(variants["CRLF"])
	}
	for name, text := range variants {
		if got, err := describe(t, text); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

func readArchiveEnv(t *testing.T, text string) ([]variable, error) {
	s := &secrets{dir: t.TempDir()}
	writeFile(t, s.dir+"/archive.env", text)
	err := s.loadArchiveEnv()
	return s.archiveEnv, err
}

func TestArchiveEnvAsPeopleSaveIt(t *testing.T) {
	want := []variable{{"KEY", "a/b+c=#d"}, {"EMPTY", ""}}
	texts := []string{
		"KEY=a/b+c=#d\nEMPTY=",
		"# S3\r\n\r\nexport KEY='a/b+c=#d'\r\nexport EMPTY=''\r\n",
		"KEY=a/b+c=#d\rEMPTY=\r",
		"  KEY = \"a/b+c=#d\"  # the secret\nEMPTY= #later\n",
		"KEY=a/b+c=#d\u00a0\nEMPTY=\"\"\t\n",
	}
	for _, encode := range clitest.Encodings {
		texts = append(texts, encode(texts[1]))
	}
	for _, text := range texts {
		if got, err := readArchiveEnv(t, text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
	for _, line := range []string{
		"KEY=“hush”", "KEY=\u00a0hush", "KEY=hush\u200b", "KEY=hush hush", `KEY="hush`, `KEY=hush\`,
		"KEY: hush", "set KEY=hush", "$env:KEY='hush'", "[default]", "```", "aws_secret_access_key = hush",
		"KEY='hush\x1b'", "ARCHIVE_URL=hush",
	} {
		_, err := readArchiveEnv(t, "A=b\n\n"+line+"\n")
		wantError(t, err, "archive.env: line 3: ")
		if strings.Contains(err.Error(), "hush") {
			t.Errorf("the error quotes a secret: %v", err)
		}
	}
}

// FuzzDescription requires that the users, the quotas and the settings of a description arrive unchanged.
func FuzzDescription(f *testing.F) {
	f.Add(twoShards + inS3 + shop + blog + "[quotas]\n'a b' = '1.5M'\n[settings]\nallow = ['10.0.0.0/8']\n")
	f.Add(allInOne + "[quotas]\n'*' = '1G'\n")
	f.Add(hostile)
	for _, c := range clitest.Sample(badDescriptions) {
		f.Add(c.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := describe(t, text)
		if err != nil {
			wantEqual(t, "exit code", exit.Code(err), exit.CodeUsage)
			return
		}
		files, err := filesOf(d.nodes[0].host, d, &secrets{ca: new(authority), users: d.users()})
		must(t, err)
		b := &bundle{Files: files}
		users, err := auth.ParseUsers(b.text(usersPath))
		must(t, err)
		isSameUser := func(a, b auth.Entry) bool { return a.Name == b.Name && reflect.DeepEqual(a.Grant, b.Grant) }
		if !slices.EqualFunc(users, d.users(), isSameUser) {
			t.Errorf("users: %v, want %v", users, d.users())
		}
		if got := loadQuotas(t, b); !slices.Equal(got, d.quotas) {
			t.Errorf("quotas: %v, want %v", got, d.quotas)
		}
		config, err := parseConfig(b.text(configPath))
		must(t, err)
		wantEqual(t, "settings", len(config), len(d.settingsOf(d.nodes[0])))
		for _, s := range d.settings {
			wantEqual(t, s.name, fmt.Sprint(config[s.name]), fmt.Sprint(s.value))
		}
		for _, machine := range d.machines() {
			if textio.Line(machine) != machine || strings.ContainsAny(machine, " $'\"/"+string(os.PathSeparator)) {
				t.Errorf("a machine is named %q", machine)
			}
		}
	})
}

func loadQuotas(t *testing.T, b *bundle) []quota.Quota {
	t.Helper()
	file, err := quotafile.Load(testutil.TempFile(t, b.text(quotasPath)))
	must(t, err)
	return file.Quotas()
}
