import pytest
from vocabulary import GENERATED, ROOT


@pytest.mark.parametrize("path", GENERATED)
def test_generated_vocabulary_is_up_to_date(path):
    text = (ROOT / path).read_text()
    assert GENERATED[path](text) == text, "run tests/support/vocabulary.py"
