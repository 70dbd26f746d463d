// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Swarm.Hosting;
using Swarm.Jobs;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds work that runs once for each key.</summary>
public static class SwarmBuilderKeyExtensions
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

    private static KeyContext CreateKey(ClaimRun run, ClaimRunner runner) =>
        new(run.Claim.Key, run.Claim.FencingToken, run.Claim.Keyed.Checkpoint.ToStringUtf8()) { Holder = (run, runner) };
}
