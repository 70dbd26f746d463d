// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Swarm.Install.Tests;

/// <summary>
/// Runs the commands of docs/install.md. A comment before each block names its machines: <c>&lt;!-- on: node-1 node-2 --&gt;</c>. The
/// comment <c>&lt;!-- until: COMMAND --&gt;</c> after a block waits until this command succeeds on the same machines. As a reader does, the
/// test replaces <c>SWMTKN-1-...</c> by the token for workers that an earlier command has printed.
/// </summary>
internal static partial class InstallPage
{
    private static readonly string Text = File.ReadAllText(Path.Combine(Tool.Root, "docs", "install.md"));

    /// <summary>Gets the blocks for which neither a machine nor a reason is given.</summary>
    public static IEnumerable<string> BlocksWithoutMachines =>
        Part()
            .Matches(Text)
            .Where(static p => p.Groups["code"].Success && !p.Groups["on"].Success && !p.Groups["reason"].Success)
            .Select(static p => p.Groups["code"].Value);

    /// <summary>Finds the join token for workers in the output of commands. Empty if there is none.</summary>
    public static string FindToken(string output) => WorkerToken().Match(output).Groups[1].Value;

    /// <summary>Gets how many commands a user types in a chapter, on all machines together.</summary>
    /// <param name="heading">The heading of the chapter.</param>
    public static int CountCommands(string heading) =>
        Steps(heading)
            .Sum(static step =>
                Machines(step).Length
                * HereDocument()
                    .Replace(step.Groups["code"].Value, "")
                    .Replace("\\\n", "", StringComparison.Ordinal)
                    .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Length
            );

    /// <summary>Runs all commands of a chapter, and prints how long this took.</summary>
    /// <param name="heading">The heading of the chapter.</param>
    /// <param name="machines">The machines.</param>
    /// <param name="replaced">Replacements in the commands, for example of an address.</param>
    /// <returns>The output of all commands.</returns>
    public static async Task<string> RunAsync(string heading, IMachines machines, params (string From, string To)[] replaced)
    {
        var output = new StringBuilder();
        var watch = Stopwatch.StartNew();
        foreach (Match step in Steps(heading))
        {
            foreach (string machine in Machines(step))
            {
                await RunStepAsync(machines, machine, step, output, replaced);
            }
        }

        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"| {heading} | {CountCommands(heading)} commands | {watch.Elapsed.TotalMinutes:0.0} minutes |"
            )
        );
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
                .Aggregate(text, static (all, r) => all.Replace(r.From, r.To, StringComparison.Ordinal));
    }

    private static IEnumerable<Match> Steps(string heading)
    {
        string chapter = Regex
            .Split(Text, "^##+ ", RegexOptions.Multiline)
            .Single(c => c.StartsWith(heading + "\n", StringComparison.Ordinal));
        return Part().Matches(chapter).Where(static p => p.Groups["on"].Success);
    }

    private static string[] Machines(Match step) => step.Groups["on"].Value.Split(' ');

    [GeneratedRegex(
        @"(<!-- on: (?<on>[\w -]+?) -->\s*|<!-- not run: (?<reason>.*?) -->\s*)?"
            + @"```sh\r?\n(?<code>[\s\S]*?)```(\s*<!-- until: (?<until>.*?) -->)*"
    )]
    private static partial Regex Part();

    [GeneratedRegex(@"(?<=<<'TEXT'\n)[\s\S]*?^TEXT\n", RegexOptions.Multiline)]
    private static partial Regex HereDocument();

    [GeneratedRegex(@"Worker:\s+(SWMTKN-1-\S+)")]
    private static partial Regex WorkerToken();
}
