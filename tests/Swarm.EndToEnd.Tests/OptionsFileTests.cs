// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests <c>swarmd --check @FILE</c> with files as people write them.</summary>
public sealed class OptionsFileTests
{
    [Theory]
    [InlineData("--hostname 'web'", "utf-8", ":2: single quotes")]
    [InlineData("--hostname='web'", "utf-16", ":2: single quotes")]
    [InlineData("--hostname web # the first", "utf-8", ":2: a comment needs a line")]
    [InlineData("--state-dir=/my state", "utf-8", ":2: a value with spaces")]
    [InlineData("@options", "utf-8", ":2: an options file cannot include")]
    [InlineData("--hostname grüße", "latin1", "is not UTF-8 text")]
    [InlineData("--log-levl \"debug\"", "utf-16", "Did you mean --log-level?")]
    public async Task Check_FileWithAMistake_NamesIt(string line, string encoding, string error)
    {
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, $"# 'swarmd --help' lists all.\r\n{line}\r\n", Encoding.GetEncoding(encoding));

        ToolResult result = await Tool.RunAsync("swarmd", env: null, ["--check", "@" + file]);
        File.Delete(file);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(error, Assert.Single(result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries)), StringComparison.Ordinal);
    }
}
