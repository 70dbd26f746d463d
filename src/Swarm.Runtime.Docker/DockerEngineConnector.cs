// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Security;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Internal;

/// <summary>
/// Opens connections to a Docker Engine, for programs that use its API directly. The address and the certificates have the same meaning as
/// for <see cref="DockerExecutor"/>. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DockerEngineConnector
{
    private readonly EngineAddress _address;

    /// <summary>Creates a connector. Does not connect to the engine yet.</summary>
    /// <param name="options">The options. Only the endpoint and the directory of the certificates are used.</param>
    /// <exception cref="ArgumentException">An option is out of range, or DOCKER_HOST or the Docker context is invalid.</exception>
    public DockerEngineConnector(DockerExecutorOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _address = EngineAddress.Find(options, Environment.GetEnvironmentVariable);
    }

    internal DockerEngineConnector(EngineAddress address) => _address = address;

    /// <summary>Gets the address of the engine.</summary>
    public Uri Endpoint => _address.Endpoint;

    /// <summary>Checks whether an address has a supported form.</summary>
    /// <returns>True for the forms of <see cref="DockerExecutorOptions.Endpoint"/>.</returns>
    public static bool IsSupported(Uri endpoint)
    {
        ArgumentNullException.ThrowIfNull(endpoint);
        return endpoint.IsAbsoluteUri && EngineAddress.IsKnown(endpoint);
    }

    /// <summary>Opens a connection. If the engine uses TLS, the connection is encrypted. Requests on it are plain HTTP/1.1.</summary>
    /// <param name="cancellationToken">Cancels the attempt. There is no other timeout.</param>
    /// <returns>The connection: a socket, a named pipe or an <see cref="SslStream"/>. The caller disposes it.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the certificates cannot be used.</exception>
    /// <exception cref="System.Net.Sockets.SocketException">The engine cannot be reached.</exception>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The certificate of the engine is not valid.</exception>
    public async Task<Stream> ConnectAsync(CancellationToken cancellationToken = default)
    {
        // The files are read for each connection, because certificates can be renewed.
        SslClientAuthenticationOptions? tls = _address.Certificates is { } directory
            ? EngineTls.Options(directory, _address.IsCertificatesGiven)
            : null;
        var endpoint = new DnsEndPoint(_address.Http.DnsSafeHost, _address.Http.Port);
        Stream plain = await EngineTransport.ConnectAsync(_address, endpoint, cancellationToken);
        if (tls is null)
        {
            return plain;
        }

        var encrypted = new SslStream(plain);
        try
        {
            tls.TargetHost = endpoint.Host;
            await encrypted.AuthenticateAsClientAsync(tls, cancellationToken);
            return encrypted;
        }
        catch
        {
            await encrypted.DisposeAsync();
            throw;
        }
    }

    /// <summary>Explains why a connection or a request failed, and what to do.</summary>
    /// <param name="error">The exception of the connection, or of an HTTP request that used it.</param>
    /// <returns>One sentence or more, in one line.</returns>
    public string DescribeError(Exception error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return $"the Docker Engine at {_address} cannot be reached: {ConnectionErrors.Describe(_address, error)}";
    }
}
