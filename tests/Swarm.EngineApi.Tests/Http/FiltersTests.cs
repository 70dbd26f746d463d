// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Tests.Http;

public sealed class FiltersTests
{
    [Theory]
    [InlineData("""{"label":{"a=b":true,"c":true},"name":{"x":true}}""")]
    [InlineData("""{"label":["a=b","c"],"name":["x"]}""")]
    public void Parse_BothEncodings_GiveTheSameFilters(string text)
    {
        Filters filters = Filters.Parse(text);

        Assert.Equal(2, filters.Count);
        Assert.Equal(["a=b", "c"], filters["label"]);
        Assert.Equal(["x"], filters["name"]);
        Assert.Empty(filters["id"]);
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("null")]
    public void Parse_NoFilters_MatchesEachObject(string text)
    {
        Filters filters = Filters.Parse(text).Accept();

        Assert.Equal(0, filters.Count);
        Assert.True(filters.Matches("name", "web") && filters.MatchesPrefix("name", "web") && filters.MatchesLabels("label", null));
    }

    [Theory]
    [InlineData("notjson")]
    [InlineData("[]")]
    [InlineData("""{"name":"web"}""")]
    [InlineData("""{"name":[1]}""")]
    [InlineData("""{"name":{"web":"yes"}}""")]
    [InlineData("""{"name":{"web":true}""")]
    public void Parse_InvalidText_IsRejectedWithDockersText(string text)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => Filters.Parse(text));

        Assert.Equal((400, "invalid filter"), (error.Status, error.Message));
    }

    [Fact]
    public void Accept_UnknownKey_IsRejectedWithDockersText()
    {
        Filters filters = Filters.Parse("""{"bogus":["a"],"name":["b"]}""");

        Assert.Equal("invalid filter 'bogus'", Assert.Throws<EngineApiException>(() => filters.Accept("name", "id")).Message);
        Assert.Same(filters, filters.Accept("name", "bogus"));
    }

    [Theory]
    [InlineData("a", true)]
    [InlineData("a=1", true)]
    [InlineData("a=2", false)]
    [InlineData("a=", false)]
    [InlineData("b", true)]
    [InlineData("b=", true)]
    [InlineData("c", false)]
    [InlineData("url=x=y", true)]
    public void MatchesLabels_NameOrValue_MustBeEqual(string label, bool isMatch)
    {
        var labels = new Dictionary<string, string>
        {
            ["a"] = "1",
            ["b"] = "",
            ["url"] = "x=y",
        };

        Assert.Equal(isMatch, Filters.Parse($$"""{"label":["{{label}}"]}""").MatchesLabels("label", labels));
    }

    [Fact]
    public void MatchesLabels_SeveralLabels_MustAllMatch()
    {
        Filters filters = Filters.Parse("""{"label":["a=1","b"]}""");

        Assert.True(filters.MatchesLabels("label", new Dictionary<string, string> { ["a"] = "1", ["b"] = "2" }));
        Assert.False(filters.MatchesLabels("label", new Dictionary<string, string> { ["a"] = "1" }));
        Assert.Equal("a=1 b=", string.Join(' ', filters.GetLabels("label").Select(static l => $"{l.Key}={l.Value}")));
    }

    [Fact]
    public void Matches_SeveralValues_OneMustMatch()
    {
        Filters filters = Filters.Parse("""{"name":["web","db"]}""");

        Assert.True(filters.MatchesPrefix("name", "web-1"));
        Assert.False(filters.Matches("name", "web-1"));
        Assert.True(filters.Matches("name", "db"));
        Assert.False(filters.MatchesPrefix("name", "my-web"));
    }

    [Theory]
    [InlineData("net", true)]
    [InlineData("^my-net$", true)]
    [InlineData("^net", false)]
    [InlineData("my-net", true)]
    [InlineData("(", false)]
    public void MatchesPattern_RegularExpression_IsSearchedInTheText(string pattern, bool isMatch) =>
        Assert.Equal(isMatch, Filters.Parse($$"""{"name":["{{pattern}}"]}""").MatchesPattern("name", "my-net"));

    [Theory]
    [InlineData("""{"dangling":["true"]}""", true)]
    [InlineData("""{"dangling":{"0":true}}""", false)]
    [InlineData("{}", null)]
    public void GetFlag_Boolean_IsRead(string text, bool? value) => Assert.Equal(value, Filters.Parse(text).GetFlag("dangling"));

    [Theory]
    [InlineData("""{"dangling":["maybe"]}""", "invalid filter 'dangling=[maybe]'")]
    [InlineData("""{"dangling":["0","1"]}""", "invalid filter 'dangling=[0 1]'")]
    [InlineData("""{"dangling":[]}""", "invalid filter 'dangling'")]
    public void GetFlag_NoBoolean_IsRejectedWithDockersText(string text, string error) =>
        Assert.Equal(error, Assert.Throws<EngineApiException>(() => Filters.Parse(text).GetFlag("dangling")).Message);
}
