// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl dashboard</c> commands.</summary>
internal static class DashboardCommands
{
    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) => Cli.CreateGroup("dashboard", "Use the page that shows the cluster", Login(cli));

    private static Command Login(Cli cli)
    {
        Option<bool> readOnly = new("--read-only") { Description = "Do not allow changes and shells" };
        return cli.CreateCommand("login", "Print a link that opens the dashboard of this manager. It works once", [readOnly], async run =>
        {
            CreateDashboardLinkResponse link;
            try
            {
                link = await new DashboardLinks.DashboardLinksClient(run.Client.Invoker).CreateAsync(
                    new CreateDashboardLinkRequest { ReadOnly = run.Get(readOnly) },
                    cancellationToken: run.Cancellation
                );
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    "this manager has no dashboard. Add --dashboard to the options of its swarmd (in the Debian package: /etc/swarmd/options) and restart "
                        + "it, or use another manager",
                    e
                );
            }
            catch (RpcException e)
            {
                run.Cancellation.ThrowIfCancellationRequested();
                throw RpcErrors.ToSwarmException(e);
            }

            run.Output.WriteLine(link.Address);
            if (run.Cli.IsLive && link.ExpiresAt.ToTime() is { } end)
            {
                run.Cli.Error.WriteLine($"The link works once, for the next {Human.FormatDuration(end - run.Now).ToLowerInvariant()}.");
            }
        });
    }
}
