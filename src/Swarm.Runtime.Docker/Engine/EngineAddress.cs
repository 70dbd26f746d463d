// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Docker.Engine;

/// <summary>An engine's address and TLS settings, resolved the same way as in the Docker CLI.</summary>
/// <param name="Http">The address for HTTP requests.</param>
/// <param name="SocketPath">The Unix socket path, or null for TCP and named pipes.</param>
/// <param name="Certificates">The directory containing ca.pem, cert.pem and key.pem, or null if TLS is not used.</param>
/// <param name="IsCertificatesGiven">True if the user specified the directory, in which case it must exist.</param>
internal sealed record EngineAddress(Uri Http, string? SocketPath, string? Certificates, bool IsCertificatesGiven)
{
    public const string HostVariable = "DOCKER_HOST";
    public const string TlsVariable = "DOCKER_TLS_VERIFY";
    public const string CertificatesVariable = "DOCKER_CERT_PATH";

    private const int PlainPort = 2375;
    private const int TlsPort = 2376;

    private const string LocalPipe = "npipe:////./pipe/docker_engine";

    /// <summary>Gets the address in DOCKER_HOST format.</summary>
    public required Uri Endpoint { get; init; }

    /// <summary>Gets the named pipe's server and name, or null for a socket.</summary>
    public (string Server, string Name)? Pipe => Endpoint.Scheme == "npipe" ? ParsePipe(Endpoint) : null;

    /// <summary>Gets whether the connection uses TCP.</summary>
    public bool IsTcp => Endpoint.Scheme is not ("unix" or "npipe");

    /// <summary>
    /// Resolves the engine address from the options, DOCKER_HOST, the current context or the platform default, in that order.
    /// </summary>
    /// <param name="variable">Reads an environment variable.</param>
    /// <exception cref="ArgumentException">DOCKER_HOST or the context is not valid.</exception>
    public static EngineAddress Find(DockerExecutorOptions options, Func<string, string?> variable)
    {
        if (options.Endpoint is { } given)
        {
            return Of(given, options.CertificateDirectory, variable);
        }

        if (variable(HostVariable) is { Length: > 0 } host)
        {
            return Of(Parse(host, HostVariable), options.CertificateDirectory, variable);
        }

        if (DockerContext.FindCurrent(variable) is { } context)
        {
            // The TLS environment variables do not apply to contexts.
            Uri endpoint = Parse(context.Host, $"The address of the Docker context '{context.Name}'");
            return Of(endpoint, options.CertificateDirectory ?? context.Certificates, static _ => null);
        }

        return Of(new Uri(OperatingSystem.IsWindows() ? LocalPipe : DockerExecutorOptions.DefaultEndpoint), null, variable);
    }

    public static bool IsKnown(Uri endpoint) =>
        endpoint.Scheme switch
        {
            "unix" => endpoint.LocalPath.Length > 1,
            "npipe" => ParsePipe(endpoint) is not null,
            "tcp" or "http" or "https" => endpoint.Host.Length > 0,
            _ => false,
        };

    /// <param name="endpoint">The endpoint from the options or DOCKER_HOST.</param>
    /// <param name="certificates">The certificate directory from the options, or null if not set.</param>
    /// <param name="variable">Reads an environment variable.</param>
    public static EngineAddress Of(Uri endpoint, string? certificates, Func<string, string?> variable)
    {
        if (endpoint.Scheme is "unix" or "npipe")
        {
            string? path = endpoint.Scheme == "unix" ? endpoint.LocalPath : null;
            return new EngineAddress(new Uri("http://docker"), path, null, false) { Endpoint = endpoint };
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
            return new EngineAddress(http, null, null, false) { Endpoint = endpoint };
        }

        certificates ??= variable(CertificatesVariable) is { Length: > 0 } set ? set : null;
        return new EngineAddress(
            http,
            null,
            certificates ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".docker"),
            certificates is not null
        )
        {
            Endpoint = endpoint,
        };
    }

    public override string ToString() => Pipe is null ? Endpoint.ToString() : Endpoint.OriginalString;

    private static Uri Parse(string host, string source) =>
        Uri.TryCreate(host, UriKind.Absolute, out Uri? uri) && IsKnown(uri)
            ? uri
            : throw new ArgumentException($"{source} '{host}' must be {DockerExecutorOptions.Endpoints}.");

    // Docker uses npipe:////./pipe/NAME, while other tools use npipe://./pipe/NAME. Parse the original string, because Uri drops the dot
    // from the first form.
    private static (string Server, string Name)? ParsePipe(Uri endpoint)
    {
        string[] parts = endpoint.OriginalString.Split(['/', '\\'], StringSplitOptions.RemoveEmptyEntries);
        if (parts.Length < 4 || parts[2] != "pipe")
        {
            return null;
        }

        return (Server: parts[1], Name: string.Join('\\', parts[3..]));
    }
}
