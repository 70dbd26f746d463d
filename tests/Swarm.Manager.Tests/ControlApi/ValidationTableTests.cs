// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>
/// Checks that <c>tests/validation-table.md</c> matches the code. Each rule has one row, which names tests for valid and invalid input.
/// Those tests must exist, and the latter must check the rule. A feature's rules need a test but no row.
/// </summary>
public sealed partial class ValidationTableTests
{
    private static readonly Type[] _classes =
    [
        typeof(SpecRules),
        .. typeof(ControlRules)
            .Assembly.GetTypes()
            .Where(static type =>
                Array.Exists(type.GetFields(BindingFlags.Public | BindingFlags.Static), static f => f.FieldType == typeof(SpecRule))
            ),
    ];

    private static readonly SpecRule[] _rules = GetRules(_classes);
    private static readonly SpecRule[] _sharedRules = GetRules([typeof(SpecRules), typeof(ControlRules)]);

    [Fact]
    public void Table_EachRule_HasOneRow()
    {
        string[] inTable = [.. Rows().Select(static r => r.Rule).Order(StringComparer.Ordinal)];

        Assert.NotEmpty(inTable);
        Assert.Equal(_sharedRules.Select(static r => r.Id).Order(StringComparer.Ordinal), inTable);
    }

    [Fact]
    public void Table_EachRow_NamesAnAcceptedAndARejectedInputAndTheirTests() => Assert.All(Rows(), static row =>
        {
            Assert.NotEqual("", row.AcceptedInput);
            Assert.NotEqual("", row.RejectedInput);
            Assert.EndsWith("_Accepted", row.AcceptedTest, StringComparison.Ordinal);
            Assert.EndsWith("_Rejected", row.RejectedTest, StringComparison.Ordinal);
            TestOf(row.AcceptedTest);
            TestOf(row.RejectedTest);
        });

    [Fact]
    public void Table_EachRejectedTest_IsAboutTheRuleOfItsRow() => Assert.All(Rows(), static row =>
        {
            IEnumerable<string> named = RulesNamedBy(TestOf(row.RejectedTest)).Select(static rule => rule.Id);
            Assert.True(named.Contains(row.Rule), $"{row.RejectedTest} does not check the rule {row.Rule}");
        });

    [Fact]
    public void Rules_Ids_AreUnique() => Assert.Equal(_rules.Length, _rules.Select(static r => r.Id).Distinct().Count());

    [Fact]
    public void Rules_OfFeatures_HaveATest()
    {
        IEnumerable<MethodInfo> tests = typeof(ValidationTableTests)
            .Assembly.GetTypes()
            .SelectMany(static type => type.GetMethods())
            .Where(static method => method.IsDefined(typeof(FactAttribute)));
        SpecRule[] ofFeatures = [.. _rules.Except(_sharedRules)];

        Assert.NotEmpty(ofFeatures);
        Assert.Empty(ofFeatures.Except(tests.SelectMany(RulesNamedBy)));
    }

    private static SpecRule[] GetRules(Type[] classes) =>
        [
            .. classes
                .SelectMany(static c => c.GetFields(BindingFlags.Public | BindingFlags.Static))
                .Select(static f => f.GetValue(null))
                .OfType<SpecRule>(),
        ];

    private static MethodInfo TestOf(string name)
    {
        string[] parts = name.Split('.');
        MethodInfo? method = typeof(ValidationTableTests)
            .Assembly.GetType($"{typeof(ValidationTableTests).Namespace}.{parts[0]}")
            ?.GetMethod(parts[1], BindingFlags.Public | BindingFlags.Instance);
        Assert.True(method?.GetCustomAttributes<FactAttribute>().Any() == true, $"there is no test {name}");
        return method!;
    }

    // Returns the rules whose fields the test's IL loads. The test name alone proves nothing.
    private static IEnumerable<SpecRule> RulesNamedBy(MethodInfo test)
    {
        const byte LoadStaticField = 0x7E;
        Type? machine = test.GetCustomAttribute<AsyncStateMachineAttribute>()?.StateMachineType;
        MethodInfo body = machine?.GetMethod("MoveNext", BindingFlags.NonPublic | BindingFlags.Instance) ?? test;
        byte[] code = body.GetMethodBody()!.GetILAsByteArray()!;
        for (int i = 0; i + 4 < code.Length; i++)
        {
            // This byte may be part of another instruction, in which case the bytes that follow are not a rule's token.
            int token = BitConverter.ToInt32(code, i + 1);
            if (code[i] == LoadStaticField && (token >> 24) is 0x04 or 0x0A && FieldOf(token)?.GetValue(null) is SpecRule rule)
            {
                yield return rule;
            }
        }
    }

    private static FieldInfo? FieldOf(int token)
    {
        try
        {
            return
                typeof(ValidationTableTests).Module.ResolveField(token) is { IsStatic: true, DeclaringType: { } type } field
                && _classes.Contains(type)
                ? field
                : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static List<Row> Rows()
    {
        string path = Path.Combine(AppContext.BaseDirectory, "validation-table.md");
        return
        [
            .. File.ReadLines(path)
                .Select(static line => RowForm().Match(line))
                .Where(static match => match.Success)
                .Select(static match => new Row(
                    match.Groups[1].Value,
                    match.Groups[2].Value,
                    match.Groups[3].Value,
                    match.Groups[4].Value,
                    match.Groups[5].Value
                )),
        ];
    }

    [GeneratedRegex(@"^\| `([a-z-]+)` \| ([^|]*) \| `([\w.]+)` \| ([^|]*) \| `([\w.]+)` \|$")]
    private static partial Regex RowForm();

    private sealed record Row(string Rule, string AcceptedInput, string AcceptedTest, string RejectedInput, string RejectedTest);
}
