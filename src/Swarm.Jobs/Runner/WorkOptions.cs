// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Swarm.Jobs;

/// <summary>
/// Creates named options for work. Unlike .NET's named options, names are case-insensitive and unknown names are rejected.
/// </summary>
internal static class WorkOptions
{
    /// <summary>Registers the options for a work name.</summary>
    public static void Add<T>(IServiceCollection services, string name, Action<T>? configure)
        where T : class => services.AddSingleton(new Name<T>(name)).Configure<T>(name, options => configure?.Invoke(options));

    /// <summary>Applies the unnamed settings, which are defaults for all work of this kind, followed by the named settings.</summary>
    /// <exception cref="OptionsValidationException">The application configures a name that matches no registered work.</exception>
    public static T Create<T>(IServiceProvider services, string name)
        where T : class, new()
    {
        var options = new T();
        IConfigureOptions<T>[] all = [.. services.GetServices<IConfigureOptions<T>>()];
        IEnumerable<IConfigureOptions<T>> defaults = all.Where(static s =>
            s is not IConfigureNamedOptions<T> || (s is ConfigureNamedOptions<T> named && named.Name == Options.DefaultName)
        );
        foreach (IConfigureOptions<T> setup in defaults)
        {
            setup.Configure(options);
        }

        foreach (IConfigureNamedOptions<T> setup in all.OfType<IConfigureNamedOptions<T>>())
        {
            string? written = (setup as ConfigureNamedOptions<T>)?.Name;
            CheckName<T>(services, written);
            setup.Configure(name.Equals(written, StringComparison.OrdinalIgnoreCase) ? written : name, options);
        }

        foreach (IPostConfigureOptions<T> setup in services.GetServices<IPostConfigureOptions<T>>())
        {
            setup.PostConfigure(name, options);
        }

        return options;
    }

    private static void CheckName<T>(IServiceProvider services, string? written)
    {
        string[] names = [.. services.GetServices<Name<T>>().Select(static known => known.Text).Distinct()];
        if (written is { Length: > 0 } && !names.Contains(written, StringComparer.OrdinalIgnoreCase))
        {
            string problem =
                $"The application sets {typeof(T).Name} for '{written}', but no work has this name. Use {string.Join(", ", names)}.";
            throw new OptionsValidationException(written, typeof(T), [problem]);
        }
    }

    private sealed record Name<T>(string Text);
}
