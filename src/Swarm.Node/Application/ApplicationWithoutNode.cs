// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Swarm.Agent;

namespace Swarm.Hosting.Internal;

/// <summary>Lets an application start without running a node. Intended for use by other Swarm packages only.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ApplicationWithoutNode
{
    /// <summary>
    /// Disables the node, so that any call that needs it throws with the given message. Can be called before or after <c>AddSwarmNode</c>.
    /// </summary>
    public static void Configure(IServiceCollection services, string error) =>
        Configure(services, new InspectionTool("test") { Error = error });

    // Uses in-memory stores, because a running instance of the application may hold the state directory lock.
    internal static void Configure(IServiceCollection services, InspectionTool tool)
    {
        services.AddSingleton(tool);
        services.Replace(ServiceDescriptor.Singleton<INodeIdentityStore>(new InMemoryNodeIdentityStore()));
        services.Replace(ServiceDescriptor.Singleton<TaskStateStore>(static _ => new InMemoryTaskStateStore()));
        services.PostConfigure<SwarmNodeOptions>(InspectionTool.Simplify);
    }
}
