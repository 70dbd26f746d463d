// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Agent;
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>Lets an application start without running a node.</summary>
internal static class ApplicationWithoutNode
{
    // Uses in-memory stores, because a running instance of the application may hold the state directory lock.
    public static void Configure(IServiceCollection services, InspectionTool tool)
    {
        services.AddSingleton(tool);
        services.Replace(ServiceDescriptor.Singleton<INodeIdentityStore>(new InMemoryNodeIdentityStore()));
        services.Replace(ServiceDescriptor.Singleton<TaskStateStore>(static _ => TaskStateStore.InMemory()));
        services.PostConfigure<SwarmNodeOptions>(InspectionTool.Simplify);
    }
}
