// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Parsing;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Core;
using Swarm.Unix;

namespace Swarmd.Dashboard;

/// <summary>The swarmd options for the web dashboard.</summary>
internal static class DashboardFlags
{
    private const string DefaultAddress = "127.0.0.1:4280";

    private static readonly Option<string?> Address = new("--dashboard")
    {
        Description =
            $"Serve the web dashboard at IP:PORT ({DefaultAddress} if no value is given). To open it, run 'swarmctl dashboard login' on "
            + "this machine",
        HelpName = "address",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string> Certificates = new("--dashboard-certs")
    {
        Description =
            "Directory with cert.pem and key.pem for serving the dashboard over HTTPS. cert.pem can include intermediate certificates",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<string> Url = new("--dashboard-url")
    {
        Description = "Public URL of the dashboard, if it is behind a proxy or in a container. Default: the --dashboard address",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<bool> Insecure = new("--insecure-dashboard")
    {
        Description = "Allow remote access to the dashboard without HTTPS. Anyone on the network can then hijack a session",
    };

    /// <summary>Gets all options.</summary>
    public static Option[] All => [Address, Certificates, Url, Insecure];

    /// <summary>Reads the options.</summary>
    /// <param name="parsed">The command line.</param>
    /// <returns>The settings, or null if the dashboard is disabled.</returns>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public static DashboardSettings? Read(ParseResult parsed)
    {
        if (parsed.GetResult(Address) is not OptionResult { Implicit: false })
        {
            Option? alone = Array.Find(All, o => parsed.GetResult(o) is OptionResult { Implicit: false });
            Require(alone is null, $"{alone?.Name} requires --dashboard.");
            return null;
        }

        string text = parsed.GetValue(Address) is { Length: > 0 } given ? given : DefaultAddress;
        bool isAddress = IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port != 0;
        Require(isAddress, $"--dashboard '{text}' must be IP:PORT, for example {DefaultAddress}");
        string certificates = parsed.GetValue(Certificates)!;
        Require(
            certificates.Length > 0 || parsed.GetValue(Insecure) || IPAddress.IsLoopback(address!.Address),
            $"--dashboard {text} accepts remote connections, so it requires --dashboard-certs DIR for HTTPS. If a proxy terminates TLS, "
                + "add --insecure-dashboard and --dashboard-url https://HOST/. If you trust the network, add only --insecure-dashboard."
        );
        return new DashboardSettings(
            address!,
            certificates.Length > 0 ? Load(certificates) : null,
            CreateUrl(parsed.GetValue(Url)!, address!, isSecure: certificates.Length > 0)
        );
    }

    private static Uri CreateUrl(string given, IPEndPoint address, bool isSecure)
    {
        if (given.Length > 0)
        {
            return Uri.TryCreate(given, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"
                ? url
                : throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"--dashboard-url '{given}' must be an HTTP or HTTPS URL, for example https://swarm.example/"
                );
        }

        // Browsers cannot connect to a wildcard address.
        bool isAny = address.Address.Equals(IPAddress.Any) || address.Address.Equals(IPAddress.IPv6Any);
        string host = isAny ? Dns.GetHostName() : address.Address.ToString();
        return new UriBuilder(isSecure ? "https" : "http", host, address.Port).Uri;
    }

    private static X509Certificate2Collection Load(string directory)
    {
        string file = Path.Combine(directory, "cert.pem");
        try
        {
            var certificates = new X509Certificate2Collection(
                TlsKeys.Adopt(TlsKeys.LoadPemFiles(file, Path.Combine(directory, "key.pem")))
            );
            certificates.ImportFromPem(UserFiles.ReadText(file));
            return certificates;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"--dashboard-certs '{directory}' must contain the files cert.pem and key.pem: {e.Message.TrimEnd('.')}",
                e
            );
        }
    }

    private static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, message);
        }
    }
}
