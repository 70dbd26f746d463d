// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;

namespace Swarm.Samples.Swarmctl;

/// <summary>The prompt of a destructive command, and the <c>--force</c> flag that skips it.</summary>
internal sealed class Confirmation
{
    /// <summary>Gets the flag.</summary>
    public Option<bool> Force { get; } = new("--force", "-f") { Description = "Do not prompt for confirmation" };

    /// <summary>Prompts the user unless --force is set.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="warning">A sentence that describes what will be lost.</param>
    /// <returns>True to continue.</returns>
    public async Task<bool> AskAsync(Invocation run, string warning) => run.Get(Force) || await PromptAsync(run, warning);

    /// <summary>Prompts the user, and returns whether they agree.</summary>
    public static async Task<bool> PromptAsync(Invocation run, string warning)
    {
        await run.Cli.Error.WriteLineAsync("WARNING! " + warning);
        await run.Cli.Error.WriteAsync("Are you sure you want to continue? [y/N] ");
        using var reader = new StreamReader(run.Cli.OpenStreams().Input, leaveOpen: true);

        // Terminal reads can't be canceled, so use WaitAsync to abandon the read on Ctrl-C.
        string? answer = await reader.ReadLineAsync(run.Cancellation).AsTask().WaitAsync(run.Cancellation);
        return answer?.Trim().ToUpperInvariant() is "Y" or "YES";
    }

    /// <summary>Prompts, and fails the command unless the user agrees, so that a script doesn't go on with the wrong files.</summary>
    public async Task RequireAsync(Invocation run, string warning) =>
        Cli.Require(await AskAsync(run, warning), "nothing was changed. Use --force to skip the confirmation prompt");
}
