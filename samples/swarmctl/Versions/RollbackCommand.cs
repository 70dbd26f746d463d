// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Objects;

namespace Swarm.Samples.Swarmctl;

/// <summary>The command <c>swarmctl service rollback</c>.</summary>
internal static class RollbackCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The environment of the run.</param>
    /// <returns>The command.</returns>
    public static Command Build(Cli cli)
    {
        Argument<string> id = ObjectArguments.Id("service");
        var wait = new WaitFlags();
        Option<ulong?> revision = Flag.Number("--to", "Revision to restore, from 'service history' (default: before the last update)");
        const string Description = "Restore the spec of a service from before its last update";
        return cli.CreateCommand("rollback", Description, [id, revision, .. wait.Symbols], async run =>
        {
            Service service = run.Get(revision) is { } number
                ? await run.Client.Services.RollBackAsync(run.Get(id), number, run.Cancellation)
                : await run.Client.Services.RollBackAsync(run.Get(id), run.Cancellation);
            run.Output.WriteLine(service.Id);
            await wait.WaitAsync(run, service.Id);
        });
    }
}
