// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.EndToEnd.Tests;

/// <summary>Objects that tests pass to documentation examples. Public because each example is compiled into its own assembly.</summary>
public static class ExampleNodes
{
    /// <summary>The name of the service in <see cref="CreateBuilder"/>.</summary>
    public const string ServiceName = "idle";

    /// <summary>Gets or sets an example's client. Only one test class uses it.</summary>
    public static SwarmClient? Client { get; set; }

    /// <summary>Creates an application that forms a cluster with one service.</summary>
    /// <param name="directory">The state directory.</param>
    /// <param name="address">The listen address.</param>
    public static HostApplicationBuilder CreateBuilder(string directory, string address)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder
            .Services.AddSwarmNode(node =>
            {
                node.StateDirectory = directory;
                node.Addresses.Listen = address;
            })
            .UseInProcessExecutor(static work =>
                work.Register(ServiceName, static (context, stop) => Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop))
            )
            .DeclareService(ServiceBuilder.Replicated(ServiceName).Work(ServiceName));
        return builder;
    }
}
