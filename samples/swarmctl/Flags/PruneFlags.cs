// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Docker-compatible flags for the <c>prune</c> commands, which prompt for confirmation unless --force is set.</summary>
internal sealed class PruneFlags
{
    private readonly FilterFlag _filter = FilterFlag.ForPrune();

    private readonly Confirmation _confirmation = new();

    /// <summary>Gets just the <c>--force</c> flag, for commands that don't support filters.</summary>
    public Symbol Force => _confirmation.Force;

    /// <summary>Gets all flags.</summary>
    public IEnumerable<Symbol> Symbols => [_filter.Option, Force];

    /// <summary>Removes objects and prints their names, skipping any that are in use.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="remove">Removes an object by ID.</param>
    /// <returns>A task that completes when all objects have been processed.</returns>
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
                // The object is in use or has already been removed.
                continue;
            }

            run.Output.WriteLine(o.Name);
        }
    }

    /// <summary>Prompts the user for confirmation unless --force is set.</summary>
    /// <param name="run">The command invocation.</param>
    /// <param name="warning">A sentence that describes what will be removed.</param>
    /// <returns>True to continue.</returns>
    public async Task<bool> ConfirmAsync(Invocation run, string warning)
    {
        if (await _confirmation.AskAsync(run, warning))
        {
            return true;
        }

        await run.Cli.Error.WriteLineAsync("Nothing was removed. Use --force to skip the confirmation prompt.");
        return false;
    }

    /// <summary>Checks whether an object matches all the specified filters.</summary>
    /// <param name="run">The command invocation.</param>
    /// <returns>True if the object matches.</returns>
    public bool Matches(Invocation run, IStoreObject o) => _filter.Matches(run, (key, value) => key switch
            {
                FilterFlag.Label => FilterFlag.HasLabel(o.GetAnnotations()?.Labels, value),
                FilterFlag.NoLabel => !FilterFlag.HasLabel(o.GetAnnotations()?.Labels, value),
                _ => o.Meta?.CreatedAt.ToTime() < LogStart.Parse(value).Get(run.Now),
            });
}
