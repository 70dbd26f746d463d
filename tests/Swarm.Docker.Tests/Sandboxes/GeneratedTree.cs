// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Swarm.Client;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>A random file tree: the script that creates it, and a model of what a download must save and skip.</summary>
internal sealed class GeneratedTree
{
    private const int Items = 64;
    private const int MaxDepth = 128;
    private const string DirectoryEntry = "directory";

    // Stands for the byte 0xFF, which is not valid UTF-8. A download reports it as this character.
    private const string InvalidByte = "\uFFFD";

    private static readonly string[] Names =
    [
        "plain",
        "-rf",
        " ",
        "...",
        "a\nb",
        "..\\..\\",
        "*?",
        "'\"$(x)",
        "\e[2J",
        "\u00e9\u202e",
        "%2e%2e%2f",
        new('n', 250),
    ];

    private readonly Random _random;
    private readonly string _root;
    private readonly List<string> _script = ["""unreadable() { touch "$1"; chmod 200 "$1"; }"""];
    private readonly List<string> _parents = [];
    private readonly List<string> _files = [];
    private readonly Dictionary<string, string> _saved = [];
    private readonly Dictionary<string, string?> _links = [];
    private int _lost;

    public GeneratedTree(int seed)
    {
        _random = new Random(seed);
        _root = $"seed-{seed}";
        _script.Add($"mkdir {_root}");
        _parents.Add(_root);
        AddFile($"{_root}/first", "644", length: 0);

        // Taking the kinds in turn puts each of them in every tree.
        Action<string>[] kinds =
        [
            path => AddDirectories(path, levels: 1),
            path => AddFile(path, Pick(["644", "400", "755", "4755"]), length: _random.Next(100)),
            path => AddFile(path, "644", length: _random.Next(1 << 19)),
            AddHardLink,
            path => AddLink(path, Pick(["/", "..", "/etc/passwd", "/proc/1/mem", "missing", Path.GetFileName(path)])),
            path => AddSkipped(path, Pick(["mkfifo", "mkdir -m 0", "unreadable"])),
            path => AddSkipped(path + InvalidByte, "touch"),
        ];
        for (int i = 0; i < Items; i++)
        {
            kinds[i % kinds.Length]($"{Pick(_parents)}/{Pick(Names)}{i}");
        }

        AddDirectories($"{Pick(_parents)}/deep", levels: _random.Next(MaxDepth - 8, MaxDepth + 8));
    }

    /// <summary>Creates the tree in the working directory of a sandbox whose user is not root, and compares its download with the model.</summary>
    public async Task CheckDownloadAsync(Sandbox box, string local)
    {
        (await box.ExecAsync(["ash", "-e"], new() { Input = Encoding.UTF8.GetBytes(string.Join('\n', _script)) })).ExpectExit(0);

        IOException error = await Assert.ThrowsAsync<IOException>(() => box.Files.DownloadAsync(_root, local));

        Dictionary<string, string> saved = Directory
            .EnumerateFileSystemEntries(
                local,
                "*",
                new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint }
            )
            .ToDictionary(
                path => _root + path[local.Length..],
                static path => Directory.Exists(path) ? DirectoryEntry : Describe(File.ReadAllBytes(path), File.GetUnixFileMode(path))
            );
        Assert.Equal(_saved, saved);
        Assert.All(_links, link => Assert.Equal(link.Value, new FileInfo(local + link.Key[_root.Length..]).LinkTarget));
        Assert.StartsWith($"{_lost} of", error.Message, StringComparison.Ordinal);
    }

    private static string Describe(byte[] content, UnixFileMode mode) =>
        $"{Convert.ToHexString(SHA256.HashData(content))} {mode & (UnixFileMode.UserExecute | UnixFileMode.SetUser)}";

    private static string Quote(string path) =>
        "'" + path.Replace("'", @"'\''", StringComparison.Ordinal).Replace(InvalidByte, @"'$'\377''", StringComparison.Ordinal) + "'";

    private string Pick(IReadOnlyList<string> choices) => choices[_random.Next(choices.Count)];

    private void AddDirectories(string path, int levels)
    {
        _script.Add($"mkdir -p {Quote(path + string.Concat(Enumerable.Repeat("/d", levels - 1)))}");
        _parents.Add(path);
        for (int level = 0; level < levels; level++, path += "/d")
        {
            if (path.Count('/') == MaxDepth)
            {
                _lost++;
                return;
            }

            _saved[path] = DirectoryEntry;
        }
    }

    // Whatever follows the first few bytes is a hole.
    private void AddFile(string path, string mode, int length)
    {
        string text = $"{_random.Next()}";
        byte[] content = Encoding.UTF8.GetBytes(text);
        Array.Resize(ref content, length);
        _script.Add($"printf {text} >{Quote(path)}; truncate -s {length} {Quote(path)}; chmod {mode} {Quote(path)}");
        _saved[path] = Describe(content, (UnixFileMode)Convert.ToInt32(mode, 8) & ~UnixFileMode.SetUser);
        _files.Add(path);
    }

    private void AddHardLink(string path)
    {
        string original = Pick(_files);
        _script.Add($"ln {Quote(original)} {Quote(path)}");
        _saved[path] = _saved[original];
    }

    private void AddLink(string path, string target)
    {
        _script.Add($"ln -s -- {Quote(target)} {Quote(path)}");
        bool leadsOutside = target.StartsWith('/') || (target == ".." && path.Count('/') == 1);
        _links[path] = leadsOutside ? null : target;
    }

    private void AddSkipped(string path, string command)
    {
        _script.Add($"{command} {Quote(path)}");
        _lost += command == "mkfifo" ? 0 : 1;
    }
}
