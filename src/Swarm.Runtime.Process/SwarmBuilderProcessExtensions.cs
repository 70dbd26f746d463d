// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Runtime.Process;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the process executor to a node.</summary>
public static class SwarmBuilderProcessExtensions
{
    /// <summary>
    /// Enables the node to run tasks as local processes. This allows anyone who can create services to run programs on the node.
    /// </summary>
    /// <param name="configure">
    /// Configures the options. The state directory defaults to <c>process</c> under the node's state directory.
    /// </param>
    /// <remarks>Multiple calls configure the same executor and are applied in order.</remarks>
    public static ISwarmBuilder UseProcessExecutor(this ISwarmBuilder builder, Action<ProcessExecutorOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddOptions<ProcessExecutorOptions>().Configure(configure ?? (static _ => { }));
        if (builder.Services.Any(static s => s.ServiceType == typeof(Registration)))
        {
            return builder;
        }

        builder.Services.AddSingleton(new Registration());
        return builder.UseExecutor(services =>
        {
            ProcessExecutorOptions options = services.GetRequiredService<IOptions<ProcessExecutorOptions>>().Value;
            if (options.StateDirectory.Length == 0 && services.GetService<NodePaths>() is { } node)
            {
                options.StateDirectory = Path.Combine(node.StateDirectory, "process");
            }

            return new ProcessExecutor(options, services.GetService<ILogger<ProcessExecutor>>(), services.GetService<TimeProvider>());
        });
    }

    /// <summary>A marker service that prevents duplicate registration.</summary>
    private sealed class Registration;
}
