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
    /// Adds a hosted service that runs once for each key, such as a tenant or a device. Each key has at most one owner, and the keys spread over
    /// the hosts. <see cref="IKeySet{TWork}"/> adds and removes keys. The constructor of the service can request a <see cref="KeyContext"/>.
    /// </summary>
    /// <typeparam name="T">A <see cref="BackgroundService"/>, or another hosted service. Each start of a key gets a new object and scope.</typeparam>
    /// <param name="name">The name of the work: 1 to 63 letters, digits, dots, hyphens and underscores. Case is ignored.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <remarks>If the work of a key throws an exception, it starts again with exponential backoff. If it returns, only its next owner runs it again.</remarks>
    /// <exception cref="ArgumentException">The name is not valid, or other keyed work has this name or type.</exception>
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
