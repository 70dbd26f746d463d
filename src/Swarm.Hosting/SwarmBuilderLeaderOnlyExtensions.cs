// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;
using Swarm.Hosting;
using Swarm.Manager.Internal;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds work that must not run on several nodes at the same time.</summary>
public static class SwarmBuilderLeaderOnlyExtensions
{
    /// <summary>
    /// Adds a hosted service that runs on at most one node at a time. All nodes of the cluster can run it: managers and workers. Dependency
    /// injection creates the service again for each term. Its constructor can request a <see cref="LeaderTerm"/>.
    /// </summary>
    /// <typeparam name="T">
    /// A <see cref="BackgroundService"/>, or another hosted service. Do not add the same type with <c>AddHostedService</c>.
    /// </typeparam>
    /// <param name="builder">The builder.</param>
    /// <param name="name">
    /// The name of the work, 1 to 256 characters. All nodes must use the same name. Default: the full name of the type. Set a name before
    /// you rename the type, because during the deployment the old and the new type could run at the same time.
    /// </param>
    /// <returns>The builder.</returns>
    /// <remarks>
    /// <para>If the node fails or loses its connection to the managers, another node starts the work after about 6 seconds. If the host
    /// stops normally, this takes at most 3 seconds.</para>
    /// <para>When the node loses its connection, the work gets a stop request. It then has 1.2 seconds to end. If it needs longer, two
    /// nodes can do the same work for some time. The number of the <see cref="LeaderTerm"/> protects your data in this case.
    /// <see cref="SwarmNodeOptions.LeaseDuration"/> makes these times longer.</para>
    /// <para>If the work throws an exception, it starts again after a few seconds, on any node. If it returns, it does not run again in the
    /// same term.</para>
    /// <para>Work with several names spreads over the nodes (<see cref="SwarmNodeOptions.Rebalance"/>). Work that moves ends first, then
    /// starts on the other node.</para>
    /// </remarks>
    /// <exception cref="ArgumentException">The name is not valid, or other work already has this name.</exception>
    /// <exception cref="InvalidOperationException">The program already has 100 names of leader-only work.</exception>
    public static ISwarmBuilder AddLeaderOnly<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string? name = null
    )
        where T : class, IHostedService
    {
        ArgumentNullException.ThrowIfNull(builder);
        name ??= typeof(T).ToString();
        if (name.Length is 0 or > LeaseRules.MaxNameLength)
        {
            throw new ArgumentException($"The name of the work must have 1 to {LeaseRules.MaxNameLength} characters.", nameof(name));
        }

        string[] names =
        [
            .. builder
                .Services.Where(static s => s.ServiceType == typeof(LeaderOnlyWork))
                .Select(static s => ((LeaderOnlyWork)s.ImplementationInstance!).Name),
        ];
        if (names.Contains(name, StringComparer.OrdinalIgnoreCase))
        {
            throw new ArgumentException($"There is already leader-only work named '{name}'. Use another name.", nameof(name));
        }

        if (names.Length == LeaseRules.MaxNames)
        {
            // One request renews all leases of a node.
            throw new InvalidOperationException($"A program can have leader-only work with at most {LeaseRules.MaxNames} names.");
        }

        ScopeValue<LeaderTerm>.AddTo(builder.Services, nameof(AddLeaderOnly));
        builder.Services.AddSingleton(new LeaderOnlyWork(name, HostedWork.RunAsync<T>));
        builder.Services.AddHostedService<LeaseHostedService>();

        // A node needs at least one executor, also if the program has only leader-only work.
        return builder.UseInProcessExecutor(static _ => { });
    }
}
