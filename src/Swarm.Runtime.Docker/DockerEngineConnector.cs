// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Security;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Internal;

/// <summary>
/// Opens Docker Engine connections for applications that call its API directly. The address and certificates are resolved the same way as
/// for <see cref="DockerExecutor"/>. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class DockerEngineConnector
{
    private readonly EngineAddress _address;

    /// <summary>Creates a connector without connecting to the engine.</summary>
    /// <param name="options">The options. Only the endpoint and certificate directory are used.</param>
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

    /// <summary>Checks whether an endpoint format is supported.</summary>
    /// <returns>True if the endpoint is valid for <see cref="DockerExecutorOptions.Endpoint"/>.</returns>
    public static bool IsSupported(Uri endpoint)
    {
        ArgumentNullException.ThrowIfNull(endpoint);
        return endpoint.IsAbsoluteUri && EngineAddress.IsKnown(endpoint);
    }

    /// <summary>Opens a connection for HTTP/1.1 requests, performing the TLS handshake if the engine uses TLS.</summary>
    /// <param name="cancellationToken">Cancels the attempt. There is no built-in timeout.</param>
    /// <returns>A socket stream, named pipe or <see cref="SslStream"/>, which the caller must dispose.</returns>
    /// <exception cref="SwarmException">FailedPrecondition: the certificates cannot be used.</exception>
    /// <exception cref="System.Net.Sockets.SocketException">The engine cannot be reached.</exception>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The engine's certificate is invalid.</exception>
    public async Task<Stream> ConnectAsync(CancellationToken cancellationToken = default)
    {
        // Reload the files for each connection to pick up renewed certificates.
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
    /// <param name="error">The exception thrown while connecting or sending an HTTP request.</param>
    /// <returns>A single-line message.</returns>
    public string DescribeError(Exception error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return $"the Docker Engine at {_address} cannot be reached: {ConnectionErrors.Describe(_address, error)}";
    }
}
