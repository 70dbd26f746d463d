// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Tests reading and writing YAML: lines, anchors, merge keys and limits.</summary>
public sealed class YamlReaderTests
{
    [Fact]
    public void Read_Values_KnowTheirLinesAndPaths()
    {
        var root = (ComposeMap)Read("services:\n  web:\n    ports:\n      - 80\n\n      - 81\n");

        ComposeList ports = Assert.IsType<ComposeList>(root.Map("services")!.Map("web")!.Find("ports"));

        Assert.Equal("c.yml:4: services.web.ports", ports.At.ToString());
        Assert.Equal([4, 6], ports.Items.Select(static i => i.At.Line));
        Assert.Equal("c.yml:2: services.web", root.Map("services")!.Entries[0].At.ToString());
    }

    [Fact]
    public void Read_AnchorsAndMergeKeys_AreResolved()
    {
        const string Text = """
            x-base: &base
              image: nginx
              user: www
            x-more: &more { user: root, tty: true }
            one:
              <<: *base
              user: ann
            two:
              <<: [*base, *more]
            three: *more
            """;

        Assert.Equal("user=ann image=nginx", Flatten(Text, "one"));
        Assert.Equal("image=nginx user=www tty=true", Flatten(Text, "two"));
        Assert.Equal("user=root tty=true", Flatten(Text, "three"));
    }

    [Theory]
    [InlineData("1.50 1.0 010 0x1F 1_000 1e3 +5 -0o17 089 .5 True", "1.5 1 8 31 1000 1000 5 -15 89 0.5 true")]
    [InlineData("0 00x 1.2.3 12:30 - . 1e99 0x 12345678901234567890 yes 1d", "0 00x 1.2.3 12:30 - . 1e99 0x 12345678901234567890 yes 1d")]
    public void Normalize_ValuesWithoutQuotes_AreDockersTexts(string values, string expected) =>
        Assert.Equal(expected.Split(' '), values.Split(' ').Select(ComposeText.Normalize));

    [Theory]
    [InlineData("a: 1.10", "1.10", false)]
    [InlineData("a: x\n---\n", "x", false)]
    [InlineData("a: '~'", "~", false)]
    [InlineData("a: ~", "~", true)]
    [InlineData("a:", "", true)]
    [InlineData("a: !!str null", "null", false)]
    [InlineData("a: |\n  x\n  y\n", "x\ny\n", false)]
    [InlineData("{\"a\": \"b\\n\"}", "b\n", false)]
    public void Read_Scalar_KeepsItsText(string yaml, string text, bool isNull)
    {
        var scalar = (ComposeScalar)((ComposeMap)Read(yaml)).Entries[0].Value;

        Assert.Equal((text, isNull), (scalar.Text, scalar.IsNull));
    }

    [Theory]
    [InlineData("a: 1\nb: [1, 2\n", "compose-yaml", "c.yml:")]
    [InlineData("a: 1\nb: *no\n", "compose-yaml", "c.yml:2: b: invalid YAML: the anchor &no is not defined before this line")]
    [InlineData("a: &x [*x]\n", "compose-yaml", "c.yml:1: a: invalid YAML: the anchor &x is not defined before this line")]
    [InlineData("a: 1\nb: 2\na: 3\n", "compose-repeated-key", "c.yml:3: a is a duplicate key: remove one of them")]
    [InlineData("a:\n  <<: 1\n", "compose-kind", "c.yml:2: a.<< must be a mapping, not a scalar")]
    public void Read_InvalidText_IsRejectedWithItsLine(string yaml, string reason, string start)
    {
        SwarmException error = Assert.Throws<SwarmException>(() => Read(yaml));

        Assert.Equal(reason, error.Reason);
        Assert.StartsWith(start, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', error.Message);
    }

    // Nine levels of ten aliases each expand to a billion values.
    [Fact]
    public void Read_SmallFileWithBillionsOfValues_IsRejected()
    {
        IEnumerable<string> lines = Enumerable
            .Range(1, 9)
            .Select(static i => $"a{i}: &a{i} [{string.Join(", ", Enumerable.Repeat($"*a{i - 1}", 10))}]\n");

        SwarmException error = Assert.Throws<SwarmException>(() => Read("a0: &a0 x\n" + string.Concat(lines)));

        Assert.Equal(ComposeRules.Size.Id, error.Reason);
    }

    // Each line nests ten levels deeper than the previous one, but the parser itself never sees more than 11 levels.
    [Fact]
    public void Read_AliasesWithManyLevels_IsRejectedWithItsLine()
    {
        string[] lines =
        [
            .. Enumerable.Range(1, 100).Select(static i => $"a{i}: &a{i} {new string('[', 10)}*a{i - 1}{new string(']', 10)}\n"),
        ];

        Assert.Equal(41, Read("a0: &a0 x\n" + string.Concat(lines[..4])).Depth);
        SwarmException error = Assert.Throws<SwarmException>(() => Read("a0: &a0 x\n" + string.Concat(lines)));

        Assert.Equal(ComposeRules.Size.Id, error.Reason);
        Assert.StartsWith("c.yml:6: the file is too large", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Read_ManyLevels_IsRejected() =>
        Assert.Equal(ComposeRules.Size.Id, Assert.Throws<SwarmException>(() => Read(new string('[', 100) + new string(']', 100))).Reason);

    [Theory]
    [InlineData("a: \"1\"\n")]
    [InlineData("a: 1\n")]
    [InlineData("a: \"yes\"\nb: \"\"\nc: \"null\"\n")]
    [InlineData("a: {}\nb: []\n")]
    [InlineData("a:\n  - x y\n  - b: c\n    d: e\n")]
    [InlineData("\"80\": x\n")]
    public void Write_Document_HasTheSameText(string yaml) => Assert.Equal(yaml, YamlWriter.Write(Read(yaml)));

    [Theory]
    [InlineData("a: b")]
    [InlineData("- x")]
    [InlineData("#")]
    [InlineData("a #b")]
    [InlineData("line 1\nline 2")]
    [InlineData("line 1\n\n  line 2\n\n")]
    [InlineData("'\"\\")]
    [InlineData(" blank ")]
    [InlineData("0x10")]
    [InlineData("{{.Task.Slot}}")]
    [InlineData("*a &b !c %d @e `f`")]
    [InlineData("line 1\r\nline 2\r\n")]
    [InlineData("line 1\rline 2")]
    [InlineData("line 1\u0085line 2\u2028line 3")]
    [InlineData("\tline 1\nline 2")]
    [InlineData("\ttabs\t")]
    public void Write_AnyText_CanBeReadAgain(string text)
    {
        var place = new ComposePosition("c.yml", 1, "");
        ComposeMap map = new ComposeMap(place, []).With("a", new ComposeScalar(place, text));

        var read = (ComposeMap)Read(YamlWriter.Write(map));

        Assert.Equal(text, read.Text("a"));
    }

    private static string Flatten(string yaml, string key) =>
        string.Join(' ', ((ComposeMap)Read(yaml)).Map(key)!.Entries.Select(static e => $"{e.Key}={((ComposeScalar)e.Value).Text}"));

    private static ComposeNode Read(string yaml) => Assert.Single(YamlReader.Read("c.yml", yaml));
}
