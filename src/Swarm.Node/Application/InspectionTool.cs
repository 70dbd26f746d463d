// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// A design-time tool that runs an application's entry point only to inspect its services. No node is started under such a tool.
/// </summary>
/// <param name="Name">The tool's entry assembly name.</param>
internal sealed record InspectionTool(string Name)
{
    // The ASP.NET Core, Swashbuckle and NSwag OpenAPI generators, and the Entity Framework Core tools.
    private static readonly string[] Names = ["GetDocument.Insider", "dotnet-swagger", "NSwag.AspNetCore.Launcher", "ef", "efbundle"];

    /// <summary>Gets the error message for calls that need the node, or null to use the default message.</summary>
    public string? Error { get; init; }

    /// <summary>Returns the tool that started this process, or null if there is none.</summary>
    public static InspectionTool? Find() =>
        Assembly.GetEntryAssembly()?.GetName().Name is { } name && Names.Contains(name) ? new(name) : null;

    /// <summary>Clears the options that may not be valid on a build machine.</summary>
    public static void Simplify(SwarmNodeOptions options)
    {
        options.Peers = [];
        options.Secret = null;
        options.Cluster = new();
        options.Storage.IsEphemeral = null;
    }

    public SwarmException CreateError() =>
        new(
            SwarmErrorCode.FailedPrecondition,
            Error
                ?? $"the tool {Name} only inspects this application, so the node is not running. Skip this call under the tool: "
                    + $"if (Assembly.GetEntryAssembly()?.GetName().Name != \"{Name}\")"
        );
}
