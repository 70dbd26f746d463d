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
    /// Adds a hosted service that runs on at most one node at a time, whether a manager or a worker. A new instance is created each time a
    /// host acquires the work. The service can inject a <see cref="LeaderContext"/>.
    /// </summary>
    /// <typeparam name="T">
    /// A <see cref="BackgroundService"/> or other hosted service. Do not also register it with <c>AddHostedService</c>.
    /// </typeparam>
    /// <param name="name">
    /// The work name, 1 to 256 characters, which must match on all nodes. Defaults to the type's full name. Set it explicitly before
    /// renaming the type, or the old and new types could run concurrently during the deployment.
    /// </param>
    /// <remarks>
    /// <para>If the node fails or loses contact with the managers, another node takes over after about 6 seconds. After a graceful
    /// shutdown, another host takes over as soon as the work has stopped.</para>
    /// <para>When the node loses contact, the work is asked to stop and has 1.2 seconds to do so. If it takes longer, it can run on two
    /// nodes at once, so use the <see cref="LeaderContext"/> fencing token to protect your data.
    /// Increase <see cref="LeaseOptions.Duration"/> to extend these times.</para>
    /// <para>If the work throws, it restarts after a few seconds on any node. If it completes, it does not run again until another
    /// host acquires it.</para>
    /// <para>Differently named services are balanced across nodes (<see cref="NodePlacementOptions.Rebalance"/>). A service that moves
    /// stops before it starts on the new node.</para>
    /// </remarks>
    /// <exception cref="ArgumentException">The name is invalid or already in use.</exception>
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
