// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Swarm.Raft.Hosting;

/// <summary>Configures a Raft group's state machine. Returned by <see cref="RaftServiceCollectionExtensions.AddRaftGroup"/>.</summary>
public sealed class RaftGroupBuilder
{
    internal RaftGroupBuilder(IServiceCollection services, string name)
    {
        Services = services;
        Name = name;
    }

    /// <summary>Gets the service collection.</summary>
    public IServiceCollection Services { get; }

    /// <summary>Gets the name of the group.</summary>
    public string Name { get; }

    /// <summary>Registers the group's state machine as a singleton, keyed by the group name. Constructor injection is supported.</summary>
    /// <remarks>Startup fails if the type is also registered without a key. Read the state with <c>RaftGroup.ReadAsync</c>.</remarks>
    /// <typeparam name="T">A class that derives from <see cref="RaftStateMachine"/>, or implements <see cref="IRaftStateMachine"/> and
    /// returns only byte arrays or null from its <c>Apply</c>.</typeparam>
    /// <returns>The same builder, for chaining.</returns>
    /// <exception cref="InvalidOperationException">The group already has a state machine, or this one takes typed commands.</exception>
    public RaftGroupBuilder AddStateMachine<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>()
        where T : class, IRaftStateMachine
    {
        if (typeof(T).IsAssignableTo(typeof(ITypedStateMachine)))
        {
            string type = typeof(T).Name;
            throw new InvalidOperationException($"{type} takes typed commands. Call AddStateMachine<{type}, TCommand, TResult>().");
        }

        Register<T>();
        return this;
    }

    /// <summary>
    /// Registers a typed state machine as <see cref="AddStateMachine{T}"/> does. The group can then also be resolved as a
    /// <see cref="RaftGroup{TCommand, TResult}"/>.
    /// </summary>
    /// <typeparam name="T">The state machine type.</typeparam>
    /// <typeparam name="TCommand">Its command type.</typeparam>
    /// <typeparam name="TResult">Its result type.</typeparam>
    /// <returns>The same builder, for chaining.</returns>
    /// <exception cref="InvalidOperationException">The group already has a state machine.</exception>
    public RaftGroupBuilder AddStateMachine<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T,
        TCommand,
        TResult
    >()
        where T : RaftStateMachine<TCommand, TResult>
    {
        Register<T>();
        Services.AddKeyedSingleton(Name, static (services, name) =>
            (RaftGroup<TCommand, TResult>)services.GetRequiredKeyedService<RaftGroup>(name)
        );
        Services.TryAddSingleton(static services => (RaftGroup<TCommand, TResult>)services.GetRequiredService<RaftGroup>());
        return this;
    }

    private void Register<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>()
        where T : class, IRaftStateMachine
    {
        if (Services.Any(s => s.IsKeyedService && s.ServiceType == typeof(IRaftStateMachine) && Name.Equals(s.ServiceKey)))
        {
            throw new InvalidOperationException(
                $"The Raft group '{Name}' already has a state machine. Call AddStateMachine once per group."
            );
        }

        Services.AddKeyedSingleton<T>(Name);
        Services.AddKeyedSingleton<IRaftStateMachine>(Name, static (services, name) => Resolve<T>(services, name));
    }

    private static T Resolve<T>(IServiceProvider services, object? name)
        where T : class
    {
        if (services.GetService<IServiceProviderIsService>()?.IsService(typeof(T)) == true)
        {
            string type = typeof(T).Name;
            throw new InvalidOperationException(
                $"{type} is the state machine of the Raft group '{name}', but is also registered as a service. A second instance would "
                    + $"stay empty. Remove that registration, inject RaftGroup, and call group.ReadAsync(({type} state) => …)."
            );
        }

        return services.GetRequiredKeyedService<T>(name);
    }
}
