// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Architecture.Tests;

/// <summary>
/// Checks the configuration keys that the examples read. Host configuration is case-insensitive and includes all environment variables, so
/// a key such as "home" would never fall back to its default.
/// </summary>
public sealed partial class ExampleConfigurationTests
{
    // Linux, WSL, macOS, Windows and containers set these variables.
    private static readonly string[] CommonVariables =
    [
        "COMPUTERNAME",
        "DISPLAY",
        "EDITOR",
        "HOME",
        "HOST",
        "HOSTNAME",
        "LANG",
        "LANGUAGE",
        "LOGNAME",
        "MAIL",
        "NAME",
        "OS",
        "PATH",
        "PWD",
        "SHELL",
        "TEMP",
        "TERM",
        "TMP",
        "TMPDIR",
        "TZ",
        "USER",
        "USERNAME",
    ];

    [Fact]
    public void Examples_ReadNoKeyThatIsACommonEnvironmentVariable() =>
        Assert.Empty(
            from file in TextFiles.All
            where file.EndsWith(".md", StringComparison.Ordinal) || file.Split('/')[0] is "samples" or "templates"
            from key in FindCommonKeys(File.ReadAllText(Path.Combine(RepositoryRoot.Path, file)))
            select $"{file}: {key}"
        );

    [Theory]
    [InlineData("""builder.Configuration["home"] ?? "embedded";""", 1)]
    [InlineData("""configuration.GetValue<string>("Name");""", 1)]
    [InlineData("""builder.Configuration.GetSection("User").Bind(user);""", 1)]
    [InlineData("""builder.Configuration["Cluster:Name"];""", 0)]
    public void FindCommonKeys_FindsEachWayToReadAKey(string code, int count) => Assert.Equal(count, FindCommonKeys(code).Count());

    private static IEnumerable<string> FindCommonKeys(string text) =>
        ReadKey()
            .Matches(text)
            .Select(static match => match.Groups["key"].Value)
            .Where(static key => CommonVariables.Contains(key, StringComparer.OrdinalIgnoreCase));

    [GeneratedRegex(@"\b[Cc]onfiguration(\[|\.Get(Value|Section|RequiredSection)(<[^>]+>)?\()""(?<key>[^""]+)""")]
    private static partial Regex ReadKey();
}
