// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Images;

/// <summary>Reads the header with the credentials for a registry.</summary>
internal static class RegistryHeader
{
    private const string Name = "X-Registry-Auth";

    /// <summary>Gets the encoded credentials, as services store them. Empty if there are none.</summary>
    public static string Read(EngineRequest request) => request.Http.Request.Headers[Name].ToString();

    /// <summary>Decodes credentials.</summary>
    /// <returns>The credentials. Null if there are none, or if they are not valid. Docker ignores this error, too.</returns>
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
