// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker.Engine;

/// <summary>The address of an engine and its TLS settings. Interprets the endpoint and the environment like Docker's own client.</summary>
/// <param name="Http">The address for HTTP requests.</param>
/// <param name="SocketPath">The path of the unix socket. Null for TCP.</param>
/// <param name="Certificates">The directory of ca.pem, cert.pem and key.pem. Null if TLS is not used.</param>
/// <param name="IsCertificatesGiven">True if the user has set this directory. Then the directory must exist.</param>
internal sealed record EngineAddress(Uri Http, string? SocketPath, string? Certificates, bool IsCertificatesGiven)
{
    public const string HostVariable = "DOCKER_HOST";
    public const string TlsVariable = "DOCKER_TLS_VERIFY";
    public const string CertificatesVariable = "DOCKER_CERT_PATH";

    private const int PlainPort = 2375;
    private const int TlsPort = 2376;

    public static bool IsKnown(Uri endpoint) =>
        endpoint.Scheme switch
        {
            "unix" => endpoint.LocalPath.Length > 1,
            "tcp" or "http" or "https" => endpoint.Host.Length > 0,
            _ => false,
        };

    /// <param name="endpoint">The endpoint from the options or DOCKER_HOST.</param>
    /// <param name="certificates">The certificate directory from the options. Null if it is not set.</param>
    /// <param name="variable">Reads an environment variable.</param>
    public static EngineAddress Of(Uri endpoint, string? certificates, Func<string, string?> variable)
    {
        if (endpoint.Scheme == "unix")
        {
            return new EngineAddress(new Uri("http://docker"), endpoint.LocalPath, null, false);
        }

        bool isTls =
            endpoint.Scheme == "https"
            || (endpoint.Scheme == "tcp" && (certificates is not null || variable(TlsVariable) is { Length: > 0 }));
        int port;
        if (endpoint.Port > 0)
        {
            port = endpoint.Port;
        }
        else if (isTls)
        {
            port = TlsPort;
        }
        else
        {
            port = PlainPort;
        }

        Uri http = new UriBuilder(isTls ? "https" : "http", endpoint.Host, port, endpoint.AbsolutePath).Uri;
        if (!isTls)
        {
            return new EngineAddress(http, null, null, false);
        }

        certificates ??= variable(CertificatesVariable) is { Length: > 0 } set ? set : null;
        return new EngineAddress(
            http,
            null,
            certificates ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".docker"),
            certificates is not null
        );
    }
}
