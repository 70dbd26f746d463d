// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service rollback</c> command.</summary>
internal static class RollbackCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI environment.</param>
    public static Command Build(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        var wait = new WaitFlags();
        Option<ulong?> revision = Flag.Number("--to", "Revision to restore, from 'service history' (default: the previous one)");
        const string Description = "Roll back a service to its previous spec";
        return cli.CreateCommand("rollback", Description, [id, revision, .. wait.Symbols], async run =>
        {
            Service service = await run.Client.Services.ResolveAsync(run.Get(id), run.Cancellation);
            await RollBackAsync(run, service, run.Get(revision));
            run.Output.WriteLine(service.Id);
            await wait.WaitAsync(run, service.Id);
        });
    }

    /// <summary>
    /// Prints any warnings about the service's data, then restores the given revision, or the previous spec if it is null.
    /// </summary>
    public static async Task RollBackAsync(Invocation run, Service service, ulong? revision)
    {
        ServiceSpec? restored = service.PreviousSpec;
        if (revision is not null)
        {
            restored = (await run.Client.Services.GetHistoryAsync(service.Id, run.Cancellation))
                .Revisions.FirstOrDefault(r => r.Number == revision)
                ?.Spec;
        }

        if (restored is not null)
        {
            await run.WarnAboutDataAsync(restored, service.Spec);
        }

        if (revision is { } number)
        {
            await run.Client.Services.RollBackAsync(service.Id, number, run.Cancellation);
        }
        else
        {
            await run.Client.Services.RollBackAsync(service.Id, run.Cancellation);
        }
    }
}
