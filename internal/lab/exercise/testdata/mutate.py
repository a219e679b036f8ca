"""Prints the mutants of a Python solution as a JSON list. mutate_test.go describes them."""

import ast
import json
import sys

OTHER_OPERATORS = {
    ast.Lt: [ast.LtE], ast.LtE: [ast.Lt], ast.Gt: [ast.GtE], ast.GtE: [ast.Gt],
}
source = open(sys.argv[1]).read()
tree = ast.parse(source)
mutants = []


def add(function, node, change, replacement):
    lines = source.splitlines(keepends=True)
    before = "".join(lines[:node.lineno - 1]) + lines[node.lineno - 1][:node.col_offset]
    after = lines[node.end_lineno - 1][node.end_col_offset:] + "".join(lines[node.end_lineno:])
    name = f"{function.name}: {ast.get_source_segment(source, node)} => {change}"
    mutants.append({"Name": name, "Source": f"{before}({replacement}){after}"})


def mutate_condition(function, node):
    add(function, node, "true", "True")
    add(function, node, "false", "False")
    add(function, node, "negated", f"not ({ast.unparse(node)})")
    if isinstance(node, ast.BoolOp):
        for operand in node.values:
            mutate_condition(function, operand)
    elif isinstance(node, ast.Compare):
        for operator in OTHER_OPERATORS.get(type(node.ops[0]), []):
            text = ast.unparse(ast.Compare(node.left, [operator(), *node.ops[1:]], node.comparators))
            add(function, node, text, text)


for function in ast.walk(tree):
    if isinstance(function, ast.FunctionDef):
        for node in ast.walk(function):
            if isinstance(node, (ast.If, ast.IfExp, ast.While)):
                mutate_condition(function, node.test)
            elif isinstance(node, ast.Call) and ast.unparse(node.func) == "self.persist":
                add(function, node, "not logged", "None")
json.dump(mutants, sys.stdout)
