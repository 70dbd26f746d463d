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
    /// Lets the node run programs of its machine as tasks. Security: every user who can create services can then run programs on this node.
    /// </summary>
    /// <param name="configure">Sets the options. The state directory defaults to <c>process</c> in the node's.</param>
    /// <remarks>Several calls configure the same executor, in the order of the calls.</remarks>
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

    /// <summary>Marks services that already contain the executor.</summary>
    private sealed class Registration;
}
