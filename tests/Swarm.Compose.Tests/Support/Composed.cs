// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Reads Compose files from texts. The files are in the directory <c>/app</c>, and only exist in memory.</summary>
internal static class Composed
{
    public const string Directory = "/app";

    /// <summary>The sections of the file that <see cref="Service"/> creates. The services can use these objects.</summary>
    private const string Objects = """

        networks:
          back:
          shared: { external: true }
          host: { external: true, name: host }
        volumes:
          data:
          old: { name: old-data, external: true }
          nfs: { driver: local, driver_opts: { type: nfs }, labels: { tier: db } }
        secrets:
          pw: { environment: TAG }
          key: { external: true }
        configs:
          site: { content: text }
        """;

    public static Dictionary<string, string> Variables { get; } =
        new(StringComparer.Ordinal)
        {
            ["HOME"] = "/home/ann",
            ["TAG"] = "1.27",
            ["EMPTY"] = "",
        };

    /// <summary>Gets the absolute path of a file in the directory. On Windows, it has a drive.</summary>
    public static string PathOf(string file) => Path.GetFullPath($"{Directory}/{file}");

    /// <summary>Creates options for files in memory.</summary>
    /// <param name="files">The paths, relative to the directory, and the texts.</param>
    public static ComposeOptions With(params (string Path, string Text)[] files)
    {
        var texts = files.ToDictionary(static f => PathOf(f.Path), static f => f.Text, StringComparer.Ordinal);
        return new ComposeOptions
        {
            Variables = Variables,
            Directory = Directory,
            ReadFile = path =>
                texts.TryGetValue(Path.GetFullPath(path), out string? text)
                    ? Encoding.UTF8.GetBytes(text)
                    : throw new FileNotFoundException("Could not find file."),
        };
    }

    /// <summary>Reads a file with the name <c>compose.yml</c>.</summary>
    public static Stack Read(string text, params (string Path, string Text)[] files) => ComposeFile.Parse("st", text, With(files));

    /// <summary>Reads a file for a stack with another name.</summary>
    public static Stack Read(string text, string stack) => ComposeFile.Parse(stack, text, With());

    /// <summary>Reads a file that has only the service <c>web</c>.</summary>
    /// <param name="keys">The keys of the service. Without the key <c>image</c>, it has the image <c>nginx</c>.</param>
    public static Stack ReadService(string keys, params (string Path, string Text)[] files)
    {
        string image = keys.StartsWith("image:", StringComparison.Ordinal) ? "" : "    image: nginx\n";
        string indented = string.Concat(keys.Split('\n').Select(static line => $"    {line}\n"));
        return Read($"services:\n  web:\n{image}{indented}{Objects}", files);
    }

    /// <summary>Reads the spec of a service.</summary>
    /// <param name="keys">The keys of the service.</param>
    public static ServiceSpec Service(string keys, params (string Path, string Text)[] files) =>
        Assert.Single(ReadService(keys, files).Services);

    /// <summary>Reads a file that is not valid.</summary>
    /// <returns>The error.</returns>
    public static SwarmException Reject(string text, params (string Path, string Text)[] files) =>
        Assert.Throws<SwarmException>(() => Read(text, files));
}
