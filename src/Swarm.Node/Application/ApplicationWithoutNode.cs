// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Agent;

namespace Swarm.Hosting.Internal;

/// <summary>Lets an application start without its node. Only for other Swarm packages.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationWithoutNode
{
    /// <summary>Changes the services, before or after <c>AddSwarmNode</c>. Each call that needs the node then throws an error with a text.</summary>
    public static void Configure(IServiceCollection services, string error) =>
        Configure(services, new InspectionTool("test") { Error = error });

    // The application can run at the same time, and has the lock of the state directory.
    internal static void Configure(IServiceCollection services, InspectionTool tool)
    {
        services.AddSingleton(tool);
        services.Replace(ServiceDescriptor.Singleton<INodeIdentityStore>(new InMemoryNodeIdentityStore()));
        services.Replace(ServiceDescriptor.Singleton<ITaskStateStore>(static _ => new InMemoryTaskStateStore()));
        services.PostConfigure<SwarmNodeOptions>(InspectionTool.Simplify);
    }
}
