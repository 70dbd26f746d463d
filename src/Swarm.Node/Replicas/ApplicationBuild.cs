// SPDX-License-Identifier: Apache-2.0
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text;
using NuGet.Versioning;

namespace Swarm.Hosting;

/// <summary>Identifies the running application by its entry assembly.</summary>
internal static class ApplicationBuild
{
    /// <summary>Gets the informational version, falling back to the assembly version and then 0.0.0.</summary>
    /// <exception cref="InvalidOperationException">The informational version is not a semantic version.</exception>
    public static NuGetVersion Version => FindVersion(Assembly.GetEntryAssembly());

    /// <summary>Gets an ID that changes with the version, the source revision or the code.</summary>
    public static string Id { get; } = FindId(Assembly.GetEntryAssembly());

    /// <summary>Parses a version, or returns null. Build metadata is dropped, because tools put arbitrary text there.</summary>
    public static NuGetVersion? ParseVersion(string? text) =>
        NuGetVersion.TryParse(text?.Split('+')[0], out NuGetVersion? version) ? version : null;

    internal static NuGetVersion FindVersion(Assembly? program)
    {
        string? version = program?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;
        if (string.IsNullOrEmpty(version))
        {
            return new NuGetVersion(program?.GetName().Version ?? new(0, 0));
        }

        // Many builds share an assembly version, so falling back to it could keep a deployment from updating its services.
        return ParseVersion(version)
            ?? throw new InvalidOperationException(
                $"The application's informational version '{version}' is not a semantic version. Use a form such as 1.4.0 or "
                    + "2.0.0-beta.1 in the project file, or pass a version to AddReplicated or DeclareService."
            );
    }

    private static string FindId(Assembly? program)
    {
        string? version = program?.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion;

        // Native AOT does not always keep module ids.
        Guid? module = RuntimeFeature.IsDynamicCodeSupported ? program?.ManifestModule.ModuleVersionId : null;
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{version} {module}")).AsSpan(0, 8));
    }
}
