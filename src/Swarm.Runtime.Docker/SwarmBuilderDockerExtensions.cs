// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Runtime;
using Swarm.Runtime.Docker;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the Docker executor to a node.</summary>
public static class SwarmBuilderDockerExtensions
{
    /// <summary>Lets the node run tasks as containers of a Docker Engine.</summary>
    /// <param name="configure">Sets the options. Null uses the defaults: the engine at DOCKER_HOST or at the usual socket.</param>
    /// <remarks>Several calls configure the same executor, in the order of the calls.</remarks>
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

    /// <summary>Marks services that already contain the executor.</summary>
    private sealed class Registration;
}
