// SPDX-License-Identifier: Apache-2.0
using CsCheck;

namespace Swarm.Core.Tests;

/// <summary>Tests how a command line is split into words.</summary>
public sealed class SplitWordsTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData("  a   b ", "a|b")]
    [InlineData("'a b' \"c d\"", "a b|c d")]
    [InlineData("a'b'\"c\"d", "abcd")]
    [InlineData("'' \"\"", "|")]
    [InlineData("a\\ b \\'", "a b|'")]
    [InlineData("\"a\\\"b\\n\\$\" 'c\\d'", "a\"bn$|c\\d")]
    [InlineData("a#b '#c' #d e\nf #", "a#b|#c|f")]
    [InlineData("echo $HOME && x > y", "echo|$HOME|&&|x|>|y")]
    public void SplitWords_CommandLine_HasTheWordsOfAShell(string text, string words) =>
        Assert.Equal(words, string.Join('|', SpecParser.SplitWords(text)));

    [Theory]
    [InlineData("'a")]
    [InlineData("a \"b")]
    public void SplitWords_OpenQuote_IsRejected(string text) =>
        MessageAssert.Mentions(Assert.Throws<SwarmException>(() => SpecParser.SplitWords(text)).Message, "closing quote");

    [Fact]
    public void SplitWords_AnyQuotedWords_AreTheSame() =>
        Gen.Char["ab \"'\\$\n"]
            .Array[0, 6]
            .Select(static c => new string(c))
            .Array[0, 5]
            .Seeded()
            .Sample(static words =>
            {
                string line = string.Join(' ', words.Select(static w => $"'{w.Replace("'", "'\\''", StringComparison.Ordinal)}'"));

                Assert.Equal(words, SpecParser.SplitWords(line));
            });
}
