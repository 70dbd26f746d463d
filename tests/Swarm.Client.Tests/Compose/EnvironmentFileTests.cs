// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Tests both env file formats with generated values, so that each expected result is known.</summary>
public sealed class EnvironmentFileTests
{
    private static readonly Gen<string> _lineEnd = Gen.OneOf(Gen.Const("\n"), Gen.Const("\r\n"), Gen.Const("\r"));

    [Fact]
    public void Parse_AnyValues_KeepsThemLiterally() =>
        Texts("a ü=#$'\"\\\t\u2028")
            .Array[0, 5]
            .Select(_lineEnd)
            .Seeded()
            .Sample(
                static (values, lineEnd) =>
                {
                    string text = string.Concat(values.Select((value, i) => $"# note{lineEnd} V{i}={value}{lineEnd}"));

                    Assert.Equal(values, EnvironmentFile.Parse(text, static _ => null, Reject).Select(static v => v.Value));
                }
            );

    [Fact]
    public void ReadVariables_AnyQuotedValues_ComeBack() =>
        Texts("a ü=#$'\"\\\t\n")
            .Array[0, 5]
            .Select(_lineEnd)
            .Seeded()
            .Sample(
                static (values, lineEnd) =>
                {
                    string text = string.Concat(values.Select(static (value, i) => $"export V{i} = \"{Escape(value)}\" # note\n"));

                    Assert.Equal(values, Read(text.ReplaceLineEndings(lineEnd)));
                }
            );

    [Fact]
    public void ReadVariables_AnyText_ReturnsOrNamesTheLine() =>
        Texts("A =:#${}'\"\\\n\r")
            .Seeded()
            .Sample(static text =>
            {
                if (Record.Exception(() => Read(text)) is { } error)
                {
                    Assert.Matches(@"^\.env:\d+: ", Assert.IsType<SwarmException>(error).Message);
                }
            });

    private static Gen<string> Texts(string characters) => Gen.Char[characters].Array[0, 20].Select(static c => new string(c));

    private static string Escape(string value) => string.Concat(value.Select(static c => c is '\\' or '"' or '$' ? $"\\{c}" : $"{c}"));

    private static SwarmException Reject(int line) => new(SwarmErrorCode.InvalidArgument, $"line {line}");

    private static string[] Read(string text) => [.. VariableFile.ReadVariables(".env", text, Expand).Select(static v => v.Value)];

    private static string Expand(ComposePosition at, string text) =>
        new VariableInterpolation(at, static _ => null, static _ => { }).Expand(text);
}
