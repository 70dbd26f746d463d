// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Runtime.Docker;

namespace Swarmd.DockerApi;

/// <summary>The swarmd options for serving the Docker Engine API.</summary>
internal static class DockerApiFlags
{
    private const string UnixScheme = "unix://";
    private const string TcpScheme = "tcp://";
    private const string StandaloneAddress = "unix:///run/swarm/docker.sock";

    private static readonly Option<string[]> Addresses = new("--docker-api")
    {
        Description = "Address to serve the Docker API on, for the Docker CLI: unix:///PATH or tcp://IP:PORT. Can be repeated",
        HelpName = "address",
        AllowMultipleArgumentsPerToken = false,
    };

    private static readonly Option<string> Group = new("--docker-api-group")
    {
        Description =
            "Group that can connect to the --docker-api Unix sockets. Its members can run any program as root. Default: only the owner",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<string> Certificates = new("--docker-api-certs")
    {
        Description =
            "Directory with ca.pem, cert.pem and key.pem for --docker-api tcp:// addresses. Clients need a certificate signed by ca.pem",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<bool> Insecure = new("--insecure-docker-api")
    {
        Description = "Allow --docker-api tcp:// addresses without TLS. Anyone who can connect can run any program as root",
    };

    private static readonly Option<bool> Idle = new("--idle")
    {
        Description = "Start without a cluster and wait for 'docker swarm init' or 'docker swarm join'. Requires --docker-api",
    };

    /// <summary>Gets all options.</summary>
    public static Option[] All => [Addresses, Group, Certificates, Insecure, Idle];

    /// <summary>Gets whether the node waits for 'docker swarm init' or 'docker swarm join'.</summary>
    /// <param name="parsed">The command line.</param>
    public static bool IsIdle(ParseResult parsed) => parsed.GetValue(Idle);

    /// <summary>Reads the options.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="engine">The Docker Engine address from the command line, or null if none was given.</param>
    /// <param name="isStandalone">
    /// True in standalone mode, where the process is not a cluster node and the API has a default address.
    /// </param>
    /// <returns>The settings, or null if no API address is configured.</returns>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public static DockerApiSettings? Read(ParseResult parsed, Uri? engine, bool isStandalone = false)
    {
        bool isIdle = parsed.GetValue(Idle);
        Require(!isIdle || !isStandalone, "--standalone cannot be combined with --idle because this process is then not a node.");
        string[] addresses = parsed.GetValue(Addresses) ?? [];
        if (isStandalone && addresses.Length == 0)
        {
            addresses = [StandaloneAddress];
        }

        if (addresses.Length == 0)
        {
            Require(!isIdle, "--idle requires --docker-api ADDRESS. Otherwise, this node can never create or join a cluster.");
            return null;
        }

        EndPoint[] endPoints = [.. addresses.Distinct(StringComparer.Ordinal).Select(ParseAddress)];
        string certificates = parsed.GetValue(Certificates)!;
        Require(
            certificates.Length > 0 || parsed.GetValue(Insecure) || Array.TrueForAll(endPoints, static e => e is UnixDomainSocketEndPoint),
            "--docker-api with a tcp:// address requires --docker-api-certs DIR because any client can run programs as root. To allow "
                + "unauthenticated access, add --insecure-docker-api."
        );
        return new DockerApiSettings(endPoints, isIdle)
        {
            Group = parsed.GetValue(Group)!,
            Certificates = certificates.Length > 0 ? ApiCertificates.Load(certificates) : null,
            Engine = isStandalone ? null : FindEngine(endPoints, engine),
        };
    }

    /// <summary>Resolves the Docker Engine address for a node that only creates or leaves a cluster and does not serve the API.</summary>
    /// <param name="parsed">The command line, including the node's usual options.</param>
    /// <param name="configured">The engine address from the command line, or null if none was given.</param>
    /// <returns>The engine address, which is never one of the API's addresses, or null to use the executor's default.</returns>
    /// <exception cref="SwarmException">The API and the engine have the same address.</exception>
    public static Uri? FindEngine(ParseResult parsed, Uri? configured) =>
        parsed.GetValue(Addresses) is { Length: > 0 } addresses ? FindEngine([.. addresses.Select(ParseAddress)], configured) : configured;

    // Users may point DOCKER_HOST at this API for the Docker CLI, in which case it does not identify the engine.
    private static Uri? FindEngine(EndPoint[] own, Uri? configured)
    {
        Uri? engine = configured ?? EngineHint.GetDefaultAddress();
        if (configured is null && engine is not null && own.Any(e => IsSame(e, engine)))
        {
            engine = new Uri(DockerExecutorOptions.DefaultEndpoint);
        }

        Require(
            engine is null || !own.Any(e => IsSame(e, engine)),
            $"{engine} is the address of both --docker-api and the Docker Engine. Set the engine's address with --engine-addr."
        );
        return engine;
    }

    private static EndPoint ParseAddress(string text)
    {
        if (text.StartsWith(UnixScheme, StringComparison.Ordinal) && text.Length > UnixScheme.Length)
        {
            return RpcAddress.ParseSocket(text[UnixScheme.Length..]);
        }

        return
            text.StartsWith(TcpScheme, StringComparison.Ordinal)
            && IPEndPoint.TryParse(text[TcpScheme.Length..], out IPEndPoint? address)
            && address.Port != 0
            ? address
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"--docker-api '{text}' must be unix:///PATH or tcp://IP:PORT, for example unix:///run/swarm/docker.sock"
            );
    }

    private static bool IsSame(EndPoint own, Uri engine) =>
        own is UnixDomainSocketEndPoint
            ? engine.Scheme == "unix" && own.ToString() == engine.LocalPath
            : engine.Scheme is "tcp" or "http" && IPEndPoint.TryParse(engine.Authority, out IPEndPoint? address) && address.Equals(own);

    private static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
