// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.RegularExpressions;

namespace Swarm.Install.Tests;

/// <summary>
/// Runs the commands in docs/guides/install.md. A comment before each block names its machines: <c>&lt;!-- on: node-1 node-2 --&gt;</c>. A
/// <c>&lt;!-- until: COMMAND --&gt;</c> comment after a block waits until that command succeeds on the same machines. Like a reader, the
/// test replaces <c>SWMTKN-1-...</c> with the worker token that an earlier command printed.
/// </summary>
internal static partial class InstallPage
{
    private static readonly string Text = File.ReadAllText(Path.Combine(Tool.Root, "docs", "guides", "install.md"));

    /// <summary>Gets the blocks that specify neither a machine nor a reason to skip them.</summary>
    public static IEnumerable<string> BlocksWithoutMachines =>
        Part()
            .Matches(Text)
            .Where(static p => p.Groups["code"].Success && !p.Groups["on"].Success && !p.Groups["reason"].Success)
            .Select(static p => p.Groups["code"].Value);

    /// <summary>Finds the worker join token in command output. Returns an empty string if there is none.</summary>
    public static string FindToken(string output) => WorkerToken().Match(output).Groups[1].Value;

    /// <summary>Runs all commands in a section.</summary>
    /// <param name="heading">The section heading.</param>
    /// <param name="replaced">Replacements to apply to the commands, such as an address.</param>
    /// <returns>The output of all commands.</returns>
    public static Task<string> RunAsync(string heading, IMachines machines, params (string From, string To)[] replaced) =>
        RunTextAsync(GetChapter(heading), machines, replaced);

    /// <summary>Runs all commands in a document that uses the same comment syntax.</summary>
    /// <returns>The output of all commands.</returns>
    public static async Task<string> RunTextAsync(string text, IMachines machines, params (string From, string To)[] replaced)
    {
        var output = new StringBuilder();
        foreach (Match step in Part().Matches(text).Where(static p => p.Groups["on"].Success))
        {
            foreach (string machine in step.Groups["on"].Value.Split(' '))
            {
                await RunStepAsync(machines, machine, step, output, replaced);
            }
        }

        return output.ToString();
    }

    private static async Task RunStepAsync(
        IMachines machines,
        string machine,
        Match step,
        StringBuilder output,
        (string From, string To)[] replaced
    )
    {
        string token = FindToken(output.ToString());
        string managerToken = ManagerToken().Match(output.ToString()).Groups[1].Value;
        string code = Localized(step.Groups["code"].Value);
        ToolResult result = await machines.RunAsync(machine, code);
        output.Append(result.Output);
        Assert.True(result.ExitCode == 0, $"{machine}: {code}\nexit code {result.ExitCode}\n{result.Output}\n{result.Error}");
        foreach (Capture condition in step.Groups["until"].Captures)
        {
            string command = Localized(condition.Value);
            ToolResult last = result;
            await Eventually.TrueAsync(
                $"{machine}: {command}",
                async () => (last = await machines.RunAsync(machine, command)).ExitCode == 0,
                () => Task.FromResult($"{last.Output}\n{last.Error}")
            );
        }

        string Localized(string text) =>
            replaced
                .Append((From: "SWMTKN-1-...", To: token))
                .Append((From: "MANAGER-TOKEN", To: managerToken))
                .Aggregate(text, static (all, r) => all.Replace(r.From, r.To, StringComparison.Ordinal));
    }

    private static string GetChapter(string heading) =>
        Regex.Split(Text, "^##+ ", RegexOptions.Multiline).Single(c => c.StartsWith(heading + "\n", StringComparison.Ordinal));

    [GeneratedRegex(
        @"(<!-- on: (?<on>[\w -]+?) -->\s*|<!-- not run: (?<reason>.*?) -->\s*)?"
            + @"```sh\r?\n(?<code>[\s\S]*?)```(\s*<!-- until: (?<until>.*?) -->)*"
    )]
    private static partial Regex Part();

    [GeneratedRegex(@"Manager:\s+(SWMTKN-1-\S+)")]
    private static partial Regex ManagerToken();

    [GeneratedRegex(@"Worker:\s+(SWMTKN-1-\S+)")]
    private static partial Regex WorkerToken();
}
