// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Tests variable interpolation with every operator in the Compose specification.</summary>
public sealed class VariableInterpolationTests
{
    private static readonly ComposePosition _place = new("compose.yml", 3, "services.web.image");

    // SET has a value, EMPTY is empty, and all other variables are unset.
    private static readonly Dictionary<string, string> _variables = new(StringComparer.Ordinal)
    {
        ["SET"] = "v",
        ["EMPTY"] = "",
        ["_1"] = "x",
    };

    [Theory]
    [InlineData("nginx", "nginx")]
    [InlineData("$SET", "v")]
    [InlineData("a${SET}b$SET-c", "avbv-c")]
    [InlineData("$_1", "x")]
    [InlineData("$$SET $$", "$SET $")]
    [InlineData("5$ a $1 $", "5$ a $1 $")]
    [InlineData("${MISSING}", "")]
    [InlineData("${SET-d}${EMPTY-d}${MISSING-d}", "vd")]
    [InlineData("${SET:-d}${EMPTY:-d}${MISSING:-d}", "vdd")]
    [InlineData("${SET+r}${EMPTY+r}${MISSING+r}", "rr")]
    [InlineData("${SET:+r}${EMPTY:+r}${MISSING:+r}", "r")]
    [InlineData("${SET?e}${EMPTY?e}", "v")]
    [InlineData("${SET:?e}", "v")]
    [InlineData("${MISSING:-${EMPTY:-${SET}}}", "v")]
    [InlineData("${MISSING:-http://$SET:80/}", "http://v:80/")]
    [InlineData("${MISSING:-a$$b}", "a$b")]
    [InlineData("${MISSING-}", "")]
    public void Expand_ValidText_HasTheValues(string text, string expected) => Assert.Equal(expected, Expand(text));

    [Theory]
    [InlineData("${", "${")]
    [InlineData("${SET", "${SET")]
    [InlineData("${}", "${}")]
    [InlineData("${1SET}", "${1SET}")]
    [InlineData("a${SET!x}", "${SET!x}")]
    [InlineData("${SET:}", "${SET:}")]
    [InlineData("${SET:x}", "${SET:x}")]
    public void Expand_InvalidText_IsRejected(string text, string quoted)
    {
        SwarmException error = Assert.Throws<SwarmException>(() => Expand(text));

        MessageAssert.Mentions(error.Message, "compose.yml:3: services.web.image", "syntax", $"\"{quoted}\"", "$$");
    }

    [Theory]
    [InlineData("${MISSING?}", "compose.yml:3: services.web.image: the required variable MISSING has no value")]
    [InlineData("${EMPTY:?set it to $SET}", "compose.yml:3: services.web.image: the required variable EMPTY has no value: set it to v")]
    public void Expand_RequiredVariable_IsAnError(string text, string message) =>
        Assert.Equal(message, Assert.Throws<SwarmException>(() => Expand(text)).Message);

    [Fact]
    public void Expand_MissingVariables_AreReported()
    {
        var missing = new List<string>();

        new VariableInterpolation(_place, Find, missing.Add).Expand("$A ${B} ${C-} ${D:-$E} $EMPTY");

        Assert.Equal(["A", "B", "E"], missing);
    }

    [Fact]
    public void Expand_ManyLevels_IsRejected()
    {
        string text = string.Concat(Enumerable.Repeat("${A:-", 10_000)) + new string('}', 10_000);

        Assert.Equal(ComposeRules.Size.Id, Assert.Throws<SwarmException>(() => Expand(text)).Reason);
    }

    // Each generated string is built from parts with known values, so its expected value is known too.
    [Fact]
    public void Expand_AnyCombination_HasTheValueOfItsParts() =>
        CreateTexts(depth: 3).Seeded().Sample(static t => Assert.Equal(t.Value, Expand(t.Text)), iter: 5_000);

    [Fact]
    public void Expand_AnyText_ReturnsOrRejects() =>
        Gen.Char["${}:-+? SETA1\n"]
            .Array[0, 30]
            .Select(static c => new string(c))
            .Seeded()
            .Sample(static text =>
            {
                try
                {
                    Expand(text);
                }
                catch (SwarmException e)
                {
                    Assert.Contains(e.Reason, new[] { ComposeRules.Template.Id, ComposeRules.Variable.Id });
                }
            });

    private static string? Find(string name) => _variables.GetValueOrDefault(name);

    private static string Expand(string text) => new VariableInterpolation(_place, Find, static _ => { }).Expand(text);

    private static Gen<(string Text, string Value)> CreateTexts(int depth) =>
        CreatePart(depth)
            .Array[0, 4]
            .Select(static parts => (string.Concat(parts.Select(static p => p.Text)), string.Concat(parts.Select(static p => p.Value))));

    private static Gen<(string Text, string Value)> CreatePart(int depth)
    {
        Gen<(string Text, string Value)> plain = Gen.Char["ab :-?+.{\n"].Array[0, 5].Select(static c => (new string(c), new string(c)));
        Gen<(string Text, string Value)> dollar = Gen.Const(("$$", "$"));
        if (depth == 0)
        {
            return Gen.OneOf(plain, dollar);
        }

        Gen<(string Text, string Value)> variable = Gen.Select(Gen.Int[0, 2], Gen.Int[0, 4], CreateTexts(depth - 1))
            .Select(static choice =>
            {
                (int name, int operation, (string word, string value)) = choice;
                (string key, string? content) = name switch
                {
                    0 => ("SET", "v"),
                    1 => ("EMPTY", ""),
                    _ => ("MISSING", (string?)null),
                };
                bool isFilled = !string.IsNullOrEmpty(content);
                return operation switch
                {
                    0 => ($"${{{key}}}", content ?? ""),
                    1 => ($"${{{key}-{word}}}", content ?? value),
                    2 => ($"${{{key}:-{word}}}", isFilled ? content! : value),
                    3 => ($"${{{key}+{word}}}", content is null ? "" : value),
                    _ => ($"${{{key}:+{word}}}", isFilled ? value : ""),
                };
            });
        return Gen.OneOf(plain, dollar, variable);
    }
}
