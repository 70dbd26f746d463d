// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds work that runs on one host at a time.</summary>
public static class SwarmBuilderLeaderOnlyExtensions
{
    /// <summary>
    /// Adds a hosted service that runs on at most one node at a time. All nodes of the cluster can run it: managers and workers. Dependency
    /// injection creates the service again each time a host gets the work. Its constructor can request a <see cref="LeaderContext"/>.
    /// </summary>
    /// <typeparam name="T">
    /// A <see cref="BackgroundService"/>, or another hosted service. Do not add the same type with <c>AddHostedService</c>.
    /// </typeparam>
    /// <param name="name">
    /// The name of the work, 1 to 256 characters. All nodes must use the same name. Default: the full name of the type. Set a name before
    /// you rename the type, because during the deployment the old and the new type could run at the same time.
    /// </param>
    /// <remarks>
    /// <para>If the node fails or loses its connection to the managers, another node starts the work after about 6 seconds. If the host
    /// stops normally, another host starts the work as soon as it has ended.</para>
    /// <para>When the node loses its connection, the work gets a stop request. It then has 1.2 seconds to end. If it needs longer, two
    /// nodes can do the same work for some time. The fencing token of the <see cref="LeaderContext"/> protects your data in this case.
    /// <see cref="LeaseOptions.Duration"/> makes these times longer.</para>
    /// <para>If the work throws an exception, it starts again after a few seconds, on any node. If it returns, it does not run again until another
    /// host gets it.</para>
    /// <para>Work with several names spreads over the nodes (<see cref="NodePlacementOptions.Rebalance"/>). Work that moves ends first, then
    /// starts on the other node.</para>
    /// </remarks>
    /// <exception cref="ArgumentException">The name is not valid, or other work already has this name.</exception>
    /// <exception cref="InvalidOperationException">The application already has 500 kinds of work.</exception>
    public static ISwarmBuilder AddLeaderOnly<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string? name = null
    )
        where T : class, IHostedService
    {
        ArgumentNullException.ThrowIfNull(builder);
        name ??= typeof(T).ToString();
        string id = builder.AddClaims(WorkKind.LeaderOnly, name, type: null);
        var options = new KeyedWorkOptions { RestartDelay = SwarmDefaults.RestartDelay, MaxRestartDelay = SwarmDefaults.RestartDelay };
        HostedWork.AddContext<LeaderContext>(builder.Services, nameof(AddLeaderOnly));
        builder.Services.AddSingleton<ClaimWork>(services =>
        {
            ClaimRegistration.RequireNoHostedService<T>(builder.Services, nameof(AddLeaderOnly));
            return new KeyedWork(id, options, (run, runner) =>
                KeyedWork.RunServiceAsync<T, LeaderContext>(
                    services,
                    new LeaderContext(name, run.Claim.FencingToken) { Run = run },
                    run,
                    runner
                )
            );
        });
        return builder;
    }
}
