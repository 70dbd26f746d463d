// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Swarm.Hosting;

/// <summary>Stores an object that constructors can request in one scope of dependency injection.</summary>
/// <typeparam name="T">The type of the object.</typeparam>
internal sealed class ScopeValue<T>
    where T : class
{
    /// <summary>Gets or sets the object. Null outside of the scopes that have one.</summary>
    public T? Value { get; set; }

    /// <summary>Registers the type, so that constructors can request it.</summary>
    /// <param name="services">The services of the application.</param>
    /// <param name="method">The method that adds work with such an object, for the error message.</param>
    public static void AddTo(IServiceCollection services, string method)
    {
        services.TryAddScoped<ScopeValue<T>>();
        services.TryAddScoped(scope =>
            scope.GetRequiredService<ScopeValue<T>>().Value
            ?? throw new InvalidOperationException($"{typeof(T).Name} is only available in work that was added with {method}.")
        );
    }
}
