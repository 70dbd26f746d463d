// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Jobs.Internal;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

public static partial class SwarmBuilderJobExtensions
{
    /// <summary>
    /// Adds a hosted service that runs once per key, such as a tenant or device. Keys are distributed across hosts, and each has at most
    /// one owner. Use <see cref="IKeySet{TWork}"/> to add and remove keys. The service can inject a <see cref="KeyContext"/>.
    /// </summary>
    /// <typeparam name="T">
    /// A <see cref="BackgroundService"/> or other hosted service. A new instance and scope are created each time a key starts.
    /// </typeparam>
    /// <param name="name">The case-insensitive work name: 1 to 63 letters, digits, dots, hyphens and underscores.</param>
    /// <param name="configure">An optional delegate that configures the options.</param>
    /// <remarks>
    /// If the service throws, it restarts with exponential backoff. If it completes, it does not run again until the key has a new owner.
    /// </remarks>
    /// <exception cref="ArgumentException">The name is invalid, or keyed work with this name or type is already registered.</exception>
    public static ISwarmBuilder AddKeyedWork<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string name,
        Action<KeyedWorkOptions>? configure = null
    )
        where T : class, IHostedService
    {
        string id = builder.AddClaims(WorkKind.Keyed, name, typeof(T));
        WorkOptions.Add(builder.Services, name, configure);
        HostedWork.AddContext<KeyContext>(builder.Services, nameof(AddKeyedWork));
        builder.Services.TryAddSingleton<IKeyOwnerResolver, KeyOwnerResolver>();
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, KeyOwnerCheck>());
        builder.Services.TryAddSingleton<IKeySet<T>>(s => new KeySet<T>(
            id,
            s.GetRequiredService<ClaimRunner>(),
            s.GetRequiredService<SwarmNode>()
        ));
        builder.Services.AddSingleton<ClaimWork>(services =>
        {
            ClaimRegistration.RequireNoHostedService<T>(builder.Services, nameof(AddKeyedWork));
            KeyedWorkOptions options = WorkOptions.Create<KeyedWorkOptions>(services, name);
            options.Validate(name);
            return new KeyedWork(id, options, (run, runner) =>
                KeyedWork.RunServiceAsync<T, KeyContext>(services, CreateKey(run, runner), run, runner)
            );
        });
        return builder;
    }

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

    /// <summary>Registers <see cref="IClusterLocks"/>. Calling it again has no effect.</summary>
    public static ISwarmBuilder AddLocks(this ISwarmBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (builder.Services.All(static s => s.ServiceType != typeof(LockWork)))
        {
            builder.AddClaims(WorkKind.Lock, "", type: null);
            builder.Services.AddSingleton<LockWork>();
            builder.Services.AddSingleton<ClaimWork>(static services => services.GetRequiredService<LockWork>());
            builder.Services.TryAddSingleton<IClusterLocks, ClusterLocks>();
        }

        return builder;
    }

    private static KeyContext CreateKey(ClaimRun run, ClaimRunner runner) =>
        new(run.Claim.Key, run.Claim.FencingToken, run.Claim.Keyed.Checkpoint.ToStringUtf8()) { Holder = (run, runner) };
}
