// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl cluster ca</c> command, which takes the same flags as <c>docker swarm ca</c>.</summary>
internal static class ClusterCaCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    /// <param name="name">The cluster name argument.</param>
    public static Command Build(Cli cli, Argument<string> name)
    {
        Option<bool> rotate = new("--rotate") { Description = "Rotate the root CA certificate and all node certificates" };
        Option<string?> certificate = Flag.Text("--ca-cert", "Path to the new root CA certificate (default: generate one)", "file");
        Option<string?> key = Flag.Text("--ca-key", "Path to the private key of the new root CA certificate", "file");
        Option<TimeSpan?> expiry = Flag.Validity("--cert-expiry", "Validity period for new node certificates, at least 1h");
        Option<string[]> external = Flag.Texts(
            "--external-ca",
            "External CA that signs certificates: protocol=cfssl,url=https://HOST:PORT/api/v1/cfssl/sign,cacert=FILE",
            "authority"
        );
        Option<bool> detach = new("--detach", "-d") { Description = "Exit immediately instead of waiting for the rotation to complete" };
        Option<bool> quiet = new("--quiet", "-q") { Description = "Suppress progress output" };
        return cli.CreateCommand(
            "ca",
            "Display or rotate the root CA",
            [name, rotate, certificate, key, expiry, external, detach, quiet],
            async run =>
            {
                Cluster cluster = await run.Client.Clusters.ResolveAsync(run.Get(name), run.Cancellation);
                bool isRotating = run.Get(rotate);
                Cli.Require(
                    isRotating || (run.Get(certificate) is null && run.Get(key) is null),
                    "--ca-cert and --ca-key require --rotate"
                );
                Cli.Require(
                    run.Get(key) is null || run.Get(certificate) is not null,
                    "--ca-key requires the matching certificate: add --ca-cert FILE"
                );
                bool isExternalSet = run.Result.IsSet(external);
                if (isRotating || isExternalSet || run.Get(expiry) is not null)
                {
                    ByteString newCertificate = Read(run.Get(certificate));
                    ByteString newKey = Read(run.Get(key));
                    ExternalCA[] authorities =
                    [
                        .. (run.Get(external) ?? []).Select(static text => SpecParser.ParseExternalCa(text, UserFiles.ReadRequiredText)),
                    ];
                    cluster = await run.Client.Clusters.UpdateAsync(
                        cluster.Id,
                        spec =>
                        {
                            CAConfig config = spec.CaConfig ??= new CAConfig();
                            if (isRotating)
                            {
                                config.ForceRotate++;
                                config.SigningCaCert = newCertificate;
                                config.SigningCaKey = newKey;
                            }

                            if (isExternalSet)
                            {
                                config.ExternalCas.Clear();
                                config.ExternalCas.Add(authorities);
                            }

                            if (run.Get(expiry) is { } validity)
                            {
                                config.NodeCertExpiry = Duration.FromTimeSpan(validity);
                            }
                        },
                        cancellationToken: run.Cancellation
                    );
                }

                if (isRotating && !run.Get(detach))
                {
                    cluster = await WaitAsync(run, cluster.Id, isQuiet: run.Get(quiet));
                }
                else if (
                    !run.Get(quiet)
                    && RootRotationProgress.Of(cluster, await run.Client.Nodes.ListAsync(cancellationToken: run.Cancellation))
                        is { } progress
                )
                {
                    run.Cli.Error.WriteLine(Format(progress));
                }

                if (!isRotating || !run.Get(detach))
                {
                    run.Output.Write((cluster.RootCa?.CaCert ?? ByteString.Empty).ToStringUtf8());
                }
            }
        );
    }

    /// <summary>Formats root rotation progress on one line.</summary>
    /// <returns>The progress message.</returns>
    internal static string Format(RootRotationProgress progress)
    {
        string waiting = progress.Waiting.Count == 0 ? "" : $", waiting for {Names(progress.Waiting)}";
        string offline = progress.Offline.Count == 0 ? "" : $", not available: {Names(progress.Offline)}";
        return $"new certificates: {progress.Renewed.Count}/{progress.Total} nodes{waiting}{offline}";
    }

    private static Task<Cluster> WaitAsync(Invocation run, string id, bool isQuiet)
    {
        string last = "";
        return run.Client.Clusters.WaitForRootAsync(
            id,
            new Reporter<RootRotationProgress>(progress =>
            {
                // Progress goes to stderr so that stdout contains only the certificate.
                string line = Format(progress);
                if (!isQuiet && line != last)
                {
                    run.Cli.Error.WriteLine(line);
                }

                last = line;
            }),
            run.Cancellation
        );
    }

    private static string Names(IReadOnlyList<Node> nodes)
    {
        const int Max = 5;
        IEnumerable<string> names = nodes.Take(Max).Select(static n => n.Description?.Hostname is { Length: > 0 } host ? host : n.Id);
        return string.Join(", ", names) + (nodes.Count > Max ? $" and {nodes.Count - Max} more" : "");
    }

    private static ByteString Read(string? path) =>
        path is null ? ByteString.Empty : ByteString.CopyFromUtf8(UserFiles.ReadRequiredText(path));
}
