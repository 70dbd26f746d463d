// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags of the <c>prune</c> commands, with the names of docker. Without --force, the user must confirm the removal.</summary>
internal sealed class PruneFlags
{
    private readonly FilterFlag _filter = FilterFlag.ForPrune();

    private readonly Option<bool> _force = new("--force", "-f") { Description = "Do not ask before the removal" };

    /// <summary>Gets the flag that skips the question, for a command without filters.</summary>
    public Symbol Force => _force;

    /// <summary>Gets all flags.</summary>
    public IEnumerable<Symbol> Symbols => [_filter.Option, _force];

    /// <summary>Removes objects and prints their names. Objects that are in use stay.</summary>
    /// <param name="run">The run of the command.</param>
    /// <param name="remove">Removes the object with an id.</param>
    /// <returns>Completes after the last object.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public static async Task RemoveAsync(Invocation run, IEnumerable<IStoreObject> objects, Func<string, Task> remove)
    {
        foreach (IStoreObject o in objects.OrderBy(static x => x.Name, StringComparer.Ordinal))
        {
            try
            {
                await remove(o.Id);
            }
            catch (SwarmException e) when (e.Code is SwarmErrorCode.FailedPrecondition or SwarmErrorCode.NotFound)
            {
                // The object is in use, or somebody else has already removed it.
                continue;
            }

            run.Output.WriteLine(o.Name);
        }
    }

    /// <summary>Asks the user whether to continue. With --force, the user does not have to answer.</summary>
    /// <param name="run">The run of the command.</param>
    /// <param name="warning">One sentence: what the command will remove.</param>
    /// <returns>True to continue.</returns>
    public async Task<bool> ConfirmAsync(Invocation run, string warning)
    {
        if (run.Get(_force))
        {
            return true;
        }

        TextWriter writer = run.Cli.Error;
        await writer.WriteLineAsync("WARNING! " + warning);
        await writer.WriteAsync("Are you sure you want to continue? [y/N] ");
        using var reader = new StreamReader(run.Cli.OpenStreams().Input, leaveOpen: true);

        // Nothing can interrupt the read from a terminal. So Ctrl-C only ends the wait.
        string? answer = await reader.ReadLineAsync(run.Cancellation).AsTask().WaitAsync(run.Cancellation);
        if (answer?.Trim().ToUpperInvariant() is "Y" or "YES")
        {
            return true;
        }

        await writer.WriteLineAsync("Nothing was removed. To remove without this question, add --force.");
        return false;
    }

    /// <summary>Checks whether an object matches all filters of the user.</summary>
    /// <param name="run">The run of the command.</param>
    /// <returns>True if the object matches.</returns>
    public bool Matches(Invocation run, IStoreObject o) => _filter.Matches(run, (key, value) => key switch
            {
                FilterFlag.Label => FilterFlag.HasLabel(o.GetAnnotations()?.Labels, value),
                FilterFlag.NoLabel => !FilterFlag.HasLabel(o.GetAnnotations()?.Labels, value),
                _ => o.Meta?.CreatedAt.ToTime() < LogStart.Parse(value).Get(run.Now),
            });
}
