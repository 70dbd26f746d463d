// SPDX-License-Identifier: Apache-2.0
using System.Xml.Linq;

namespace Swarm.Api.Tests;

/// <summary>The comments in the proto files serve as the package's documentation.</summary>
public sealed class DocumentationTests
{
    [Fact]
    public void MessagesAndEnums_EachHasADescription()
    {
        IEnumerable<XDocument> files = Directory.EnumerateFiles(AppContext.BaseDirectory, "Swarm.*.xml").Select(XDocument.Load);
        HashSet<string> described =
        [
            .. files
                .Descendants("member")
                .Where(m => m.Element("summary")?.Value.Trim().Length > 0)
                .Select(m => m.Attribute("name")!.Value),
        ];
        IEnumerable<Type> types = Contracts.Messages.Select(m => m.ClrType).Concat(Contracts.Enums.Select(e => e.ClrType));

        Assert.Empty(types.Select(t => "T:" + t.FullName!.Replace('+', '.')).Except(described));
    }
}
