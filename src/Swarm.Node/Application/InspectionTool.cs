// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>A tool that runs the program of an application only to read its services. The application then has no node.</summary>
/// <param name="Name">The name of its entry assembly.</param>
internal sealed record InspectionTool(string Name)
{
    // The generators of OpenAPI documents of ASP.NET Core, Swashbuckle and NSwag, and the tools of Entity Framework Core.
    private static readonly string[] Names = ["GetDocument.Insider", "dotnet-swagger", "NSwag.AspNetCore.Launcher", "ef", "efbundle"];

    /// <summary>Gets the error of a call that needs the node. Null: the one for tools.</summary>
    public string? Error { get; init; }

    /// <summary>Finds the tool that has started this process. Null if there is none.</summary>
    public static InspectionTool? Find() =>
        Assembly.GetEntryAssembly()?.GetName().Name is { } name && Names.Contains(name) ? new(name) : null;

    /// <summary>Removes the options that the machine of a build need not have.</summary>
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
                ?? $"the tool {Name} only inspects this application, so no node runs. Skip this call for the tool: "
                    + $"if (Assembly.GetEntryAssembly()?.GetName().Name != \"{Name}\")"
        );
}
