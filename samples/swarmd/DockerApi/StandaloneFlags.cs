// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.CommandLine.Parsing;
using Swarm.Core;
using Swarm.EngineApi;

namespace Swarmd.DockerApi;

/// <summary>The swarmd options for standalone mode, which presents several Docker Engines as one without running a cluster node.</summary>
internal static class StandaloneFlags
{
    private static readonly Option<bool> Standalone = new("--standalone")
    {
        Description = "Present several Docker Engines as one, like classic Docker Swarm, instead of running a cluster node. Requires -H",
    };

    private static readonly Option<string[]> Engines = new("--host", "-H")
    {
        Description = "Docker Engine addresses for --standalone, such as tcp://node1:2375,tcp://node2:2375. Can be repeated",
        HelpName = "engines",
        AllowMultipleArgumentsPerToken = false,
    };

    private static readonly Option<string> Strategy = new("--strategy")
    {
        Description = "Container placement strategy for --standalone: spread (default), binpack or random",
        DefaultValueFactory = static _ => "",
    };

    private static readonly Option<string> Certificates = new("--engine-certs")
    {
        Description = "Directory with ca.pem, cert.pem and key.pem for the --standalone engines. Default: same as the Docker CLI",
        DefaultValueFactory = static _ => "",
    };

    /// <summary>Gets all options.</summary>
    public static Option[] All => [Standalone, Engines, Strategy, Certificates];

    /// <summary>Reads the options.</summary>
    /// <param name="parsed">The command line.</param>
    /// <returns>A delegate that applies the options, or null if --standalone is not set.</returns>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public static Action<StandaloneSwarmOptions>? Read(ParseResult parsed)
    {
        if (!parsed.GetValue(Standalone))
        {
            Option? alone = Array.Find(All, o => parsed.GetResult(o) is OptionResult { Implicit: false });
            return alone is null ? null : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{alone.Name} requires --standalone.");
        }

        Uri[] engines =
        [
            .. (parsed.GetValue(Engines) ?? [])
                .SelectMany(static value => value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
                .Select(ParseEngine),
        ];
        PlacementStrategy strategy = parsed.GetValue(Strategy) switch
        {
            "" or "spread" => PlacementStrategy.Spread,
            "binpack" => PlacementStrategy.BinPack,
            "random" => PlacementStrategy.Random,
            var other => throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"unknown strategy '{other}'. Use spread, binpack or random."
            ),
        };
        string certificates = parsed.GetValue(Certificates)!;
        return options =>
        {
            Array.ForEach(engines, options.Engines.Add);
            options.Strategy = strategy;
            options.CertificateDirectory = certificates.Length > 0 ? certificates : null;
        };
    }

    private static Uri ParseEngine(string text)
    {
        string address;
        if (text.StartsWith('/'))
        {
            address = $"unix://{text}";
        }
        else if (text.Contains("://", StringComparison.Ordinal))
        {
            address = text;
        }
        else
        {
            address = $"tcp://{text}";
        }

        return Uri.TryCreate(address, UriKind.Absolute, out Uri? engine)
            ? engine
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"-H '{text}' must be tcp://HOST:PORT or unix:///PATH");
    }
}
