// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Images;

/// <summary>Reads the registry credentials header.</summary>
internal static class RegistryHeader
{
    private const string Name = "X-Registry-Auth";

    /// <summary>Gets the credentials in the encoded form that services store, or an empty string if there are none.</summary>
    public static string Read(EngineRequest request) => request.Http.Request.Headers[Name].ToString();

    /// <summary>Decodes credentials.</summary>
    /// <returns>The credentials, or null if they are missing or invalid. Docker also ignores invalid credentials.</returns>
    public static RegistryCredentials? Decode(string? encoded)
    {
        try
        {
            return string.IsNullOrEmpty(encoded) ? null : RegistryCredentials.Decode(encoded);
        }
        catch (SwarmException)
        {
            return null;
        }
    }
}
