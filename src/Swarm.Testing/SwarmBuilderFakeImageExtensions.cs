// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Runtime;
using Swarm.Testing;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Lets tests run containers without Docker.</summary>
public static class SwarmBuilderFakeImageExtensions
{
    /// <summary>
    /// Runs a delegate in place of an image, for runs, sandboxes and services. This replaces an earlier <c>UseDockerExecutor</c>, so images
    /// without a delegate fail to start.
    /// </summary>
    /// <param name="builder">The node builder.</param>
    /// <param name="image">The image, such as <c>python:3.13</c>. If it is registered twice, the last delegate wins.</param>
    /// <param name="program">
    /// Runs each container's main program and each command, and returns the exit code. Calls can overlap. An exception is written to
    /// standard error, and results in exit code 1.
    /// </param>
    /// <returns>The same builder.</returns>
    /// <remarks>
    /// The delegate can use in-memory files, accept connections, read streamed input and handle signals. Named volumes keep their files,
    /// and snapshots, forks and moves work as they do with Docker.
    /// </remarks>
    public static ISwarmBuilder UseFakeImage(this ISwarmBuilder builder, string image, Func<FakeProcess, Task<int>> program)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(image);
        ArgumentNullException.ThrowIfNull(program);
        IServiceCollection services = builder.Services;
        if (services.FirstOrDefault(IsDockerExecutor) is { } docker)
        {
            services.Remove(docker);
        }

        services.AddSingleton(new FakeImage(image, program));
        services.TryAddSingleton<FakeContainerEngine>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IExecutor, FakeContainerExecutor>());
        return builder;
    }

    // This package must not depend on the Docker client, and creating the executor to ask for its name could touch a real engine.
    private static bool IsDockerExecutor(ServiceDescriptor service) =>
        service.ServiceType == typeof(IExecutor)
        && service.ImplementationFactory?.Method.Module.Assembly.GetName().Name == "Swarm.Runtime.Docker";
}
