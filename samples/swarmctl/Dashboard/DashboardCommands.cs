// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl dashboard</c> commands.</summary>
internal static class DashboardCommands
{
    /// <summary>Creates the commands.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <returns>The command group.</returns>
    public static Command Build(Cli cli) => Cli.CreateGroup("dashboard", "Access the web dashboard", Login(cli));

    private static Command Login(Cli cli)
    {
        Option<bool> readOnly = new("--read-only") { Description = "Disallow changes and shell access" };
        return cli.CreateCommand("login", "Print a one-time sign-in link for this manager's dashboard", [readOnly], async run =>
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
                    "the dashboard is not enabled on this manager. Add --dashboard to its swarmd options (/etc/swarmd/options in the "
                        + "Debian package) and restart it, or use another manager",
                    e
                );
            }

            run.Output.WriteLine(link.Address);
            if (run.Cli.IsLive && link.ExpiresAt.ToTime() is { } end)
            {
                run.Cli.Error.WriteLine($"This one-time link expires in {Human.FormatDuration(end - run.Now).ToLowerInvariant()}.");
            }
        });
    }
}
