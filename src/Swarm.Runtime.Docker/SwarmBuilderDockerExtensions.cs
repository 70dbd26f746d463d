// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Runtime;
using Swarm.Runtime.Docker;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the Docker executor to a node.</summary>
public static class SwarmBuilderDockerExtensions
{
    /// <summary>Configures the node to run tasks as Docker containers.</summary>
    /// <param name="configure">
    /// An optional delegate that configures the executor. By default, it connects to DOCKER_HOST, the current Docker context or the default
    /// socket.
    /// </param>
    /// <remarks>Multiple calls configure the same executor and are applied in order.</remarks>
    public static ISwarmBuilder UseDockerExecutor(this ISwarmBuilder builder, Action<DockerExecutorOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddOptions<DockerExecutorOptions>().Configure(configure ?? (static _ => { }));
        if (builder.Services.Any(static s => s.ServiceType == typeof(Registration)))
        {
            return builder;
        }

        builder.Services.AddSingleton(new Registration());
        return builder.UseExecutor(services =>
        {
            DockerExecutorOptions options = services.GetRequiredService<IOptions<DockerExecutorOptions>>().Value;
            return new DockerExecutor(options, services.GetService<TimeProvider>(), services.GetService<ILogger<DockerExecutor>>());
        });
    }

    /// <summary>A marker service indicating that the executor is already registered.</summary>
    private sealed class Registration;
}
